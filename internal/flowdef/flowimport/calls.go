package flowimport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// HTTPRequest and HTTPAsyncRequest nodes become HTTPREQ nodes. The second sends its responses to a queue, and its
// HTTPAsyncResponse node becomes an MQINPUT node that reads them.

// harmlessOfCalls are the values that ask for what an HTTPREQ node does anyway, or for less.
var harmlessOfCalls = map[string][]string{
	"httpVersion": {"1.0", "1.1"}, "protocol": {"SSL", "TLS", "TLSv1.2", "SSL_TLS", "SSL_TLSv2"}, "hostnameChecking": {"true"},
	"followRedirection": {"false"}, "retryMechanism": {"failure"}, "enableKeepAlive": {"true"}, "enableCRLCheck": {"false"},
	"requestCompressionType": {"none"}, "acceptCompressedResponses": {"true", "false"}, "generateDefaultHttpHeaders": {"true", "false"},
	"AddRequestToGroup": {"false"},
}

// prepareCall renames the properties that both request nodes have, and removes those that change nothing.
func (f *Flow) prepareCall(n *flatNode) {
	n.props["requestURL"], n.props["timeoutInterval"] = take(n.props, "URLSpecifier"), take(n.props, "timeoutForServer")
	n.copiesHeaders = n.props["generateDefaultHttpHeaders"] != "false"
	for name, values := range harmlessOfCalls {
		dropIf(n.props, name, values...)
	}
}

// prepareRequest handles the terminals and locations of an HTTPRequest node.
func (f *Flow) prepareRequest(n *flatNode) {
	f.prepareCall(n)
	if at := f.locationUnless(n, "useWholeInputMsgAsRequest", "requestMsgLocationInTree"); at != "" && at != "InputRoot" {
		f.Problems.blockf(n.Position, callLocations, "node %q: requestMsgLocationInTree=%.80q is not supported; "+
			"build the request in a Compute node", n.label, at)
	}
	if at := f.locationUnless(n, "replaceInputMsgWithHTTPError", "errorMsgLocationInTree"); at != "" && at != "OutputRoot" {
		f.Problems.blockf(n.Position, callLocations, "node %q: errorMsgLocationInTree=%.80q is not supported", n.label, at)
	}
	n.props["outputDataLocation"] = f.locationUnless(n, "replaceInputMsgWithWSResponse", "responseMsgLocationInTree")
	action, wires := properties{}, n.takeWires("error")
	f.translate(n.Position, rule{"errorAction", choice("propagateToError=WIRE throwException=THROW")}, take(n.props, "errorAction"),
		action, "ACTION")
	switch throws := action["ACTION"] == "THROW"; {
	case throws && len(wires) > 0:
		f.Problems.warnf(n.Position, "node %q: the wires from its Error terminal are left out, because errorAction is throwException",
			n.label)
	case !throws && len(wires) == 0:
		f.Problems.warnf(n.Position, "node %q: a status other than 2xx raises an exception, because the Error terminal is not wired",
			n.label)
	default:
		n.connect("ERROR", wires...)
	}
}

// locationUnless removes a check box and the location that it disables. It returns that location if the box is cleared.
func (f *Flow) locationUnless(n *flatNode, checkBox, location string) string {
	checked, at := properties{}, strings.TrimSpace(take(n.props, location))
	f.translate(n.Position, rule{checkBox, yesNo}, take(n.props, checkBox), checked, "CHECKED")
	if checked["CHECKED"] != "NO" {
		return ""
	}
	return at
}

// responseQueues names the queues between asynchronous request and response nodes.
type responseQueues struct {
	used    namer
	names   map[correlator]string
	domains map[string]string // of the response node that reads each queue
	filters map[*flowFile]string
}

type correlator struct {
	project *project
	name    string
}

func newResponseQueues() responseQueues {
	return responseQueues{namer{}, map[correlator]string{}, map[string]string{}, map[*flowFile]string{}}
}

// responseQueue removes the correlator of a node, and returns its queue.
func (f *Flow) responseQueue(n *flatNode, property string) string {
	queues, key := f.workspace.responses, correlator{f.source.project, strings.TrimSpace(take(n.props, property))}
	if key.name == "" || userVariable().MatchString(key.name) {
		f.Problems.errorf(n.Position, "node %q: %s must be set, and cannot have a user variable", n.label, property)
	}
	n.isAsync = true
	if queues.names[key] == "" {
		queues.names[key] = queues.used.name("HTTP." + key.project.name + "." + key.name)
	}
	return queues.names[key]
}

func (f *Flow) prepareAsyncRequest(n *flatNode) {
	f.prepareCall(n)
	n.props["replyToQ"] = f.responseQueue(n, "asyncResponseCorrelator")
}

// expandResponse turns an HTTPAsyncResponse node into an MQINPUT node, and returns the nodes that test the status.
// An aggregation with no error path gets every response, so that it need not wait for its timeout.
func (f *Flow) expandResponse(n *flatNode) (added []*flatNode) {
	queue, domain := f.responseQueue(n, "asyncRequestCorrelator"), properties{}
	n.kind, n.props["queueName"], n.props["logicalOrder"] = "MQInput", queue, "false"
	f.translate(n.Position, rules["DOMAIN"], n.props["messageDomainProperty"], domain, "DOMAIN")
	f.workspace.responses.domains[queue] = cmp.Or(domain["DOMAIN"], "BLOB")
	successes, statuses, failures := n.takeWires("out"), n.takeWires("error"), n.takeWires("failure")
	n.connect("FAILURE", failures...)
	leavesFanIn := slices.ContainsFunc(successes, func(w flatWire) bool { return w.target.kind != "AggregateReply" })
	if len(statuses)+len(failures) == 0 && !leavesFanIn {
		f.Problems.warnf(n.Position, "node %q: a failed call also fills its folder; test %s in the fan-in", n.label, statusField)
		n.connect("OUT", successes...)
		return nil
	}
	filter := n.sibling("Status", "Filter", properties{"computeExpression": f.statusFilter()})
	added = append(added, filter)
	if len(statuses) == 0 {
		throw := n.sibling("Error", "Throw", properties{"messageText": "the web service answered with a status other than 2xx"})
		added, statuses = append(added, throw), []flatWire{wireTo(throw)}
	}
	n.connect("OUT", wireTo(filter))
	filter.connect("TRUE", successes...)
	filter.connect("FALSE", statuses...)
	filter.connect("FAILURE", failures...)
	return added
}

const statusField = `HTTPResponseHeader."X-Original-HTTP-Status-Code"`

const statusModule = `-- Generated by qmgrd flow import, for the HTTPAsyncResponse nodes of a flow.
CREATE FILTER MODULE %s
  CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN
    IF Root.HTTPResponseHeader."X-Qmgrd-Error" IS NOT NULL THEN -- the web service has not answered
      THROW EXCEPTION MESSAGE 3162 VALUES (Root.HTTPResponseHeader."X-Qmgrd-Error");
    END IF;
    RETURN COALESCE(Root.` + statusField + ` BETWEEN 200 AND 299, FALSE);
  END;
END MODULE;
`

// statusFilter returns the name of a module that is TRUE for a successful response.
func (f *Flow) statusFilter() string {
	w := f.workspace
	if w.responses.filters[f.source] == "" {
		name := "Status_" + w.mapNames.name(strings.ReplaceAll(stem(f.source.name), ".", "_"))
		w.responses.filters[f.source] = name
		w.addGenerated(f.source.name+".status.esql", fmt.Sprintf(statusModule, name), f.source.project)
		f.source.project.relinkFor(name)
	}
	return w.responses.filters[f.source]
}

// pairRequests gives each asynchronous request the domain of its response node, which may be in another flow.
func (f *Flow) pairRequests() {
	for _, n := range f.Nodes {
		if !n.IsLeg() {
			continue
		}
		if domain := f.workspace.responses.domains[n.Get("REPLYQ")]; domain != "" {
			n.Attrs["DOMAIN"] = domain
		} else {
			f.Problems.warnf(f.positions[n.Name],
				"node %s: its HTTPAsyncResponse node is not among these flows, so nothing reads queue %s; "+
					"import the whole application", n.Name, n.Get("REPLYQ"))
		}
	}
}

var (
	setsURL     = lazy.Regexp(`^[^=]*\b(RequestURL|X-Original-HTTP-URL)"?\s*=`)
	userContext = lazy.Regexp(`\bUserContext\b`)
	setsField   = lazy.Regexp(`^[^=]*\bOutputLocalEnvironment\.Destination\.HTTP\.((?:RequestLine\.)?\w+)[^=]*=`)

	// knownFields of LocalEnvironment.Destination.HTTP are read by a node, or have their own warning.
	knownFields = strings.Fields(`RequestURL QueryString Parameters Timeout RequestLine RequestLine.Method RequestLine.RequestURI
		RequestIdentifier ReplyStatusCode UserContext`)
)

// warnOfCalls names what the other nodes of a flow expect of its calls, and will not get.
func (f *Flow) warnOfCalls(nodes []*flatNode) {
	serves := slices.ContainsFunc(nodes, func(n *flatNode) bool { return n.kind == "WSInput" })
	calls := false
	for _, n := range nodes {
		calls = calls || nodeTypes[n.kind] == "HTTPREQ"
		if serves && n.copiesHeaders {
			f.Problems.warnf(n.Position,
				"node %q: HTTPInputHeader is not forwarded; set the headers that it needs in HTTPRequestHeader", n.label)
		}
	}
	isAsync := slices.ContainsFunc(nodes, func(n *flatNode) bool { return n.isAsync })
	if !calls && !isAsync {
		return
	}
	for line, text := range f.statements() {
		at := Position{line.File, line.Number, 1}
		if calls && setsURL().MatchString(text) {
			f.Problems.warnf(at, "a URL that ESQL sets must be on the server of the HTTPREQ node's URL; name other servers in its ALLOW")
		}
		if set := setsField().FindStringSubmatch(text); calls && set != nil && !slices.Contains(knownFields, set[1]) {
			f.Problems.warnf(at, "an HTTPREQ node does not read Destination.HTTP.%s", set[1])
		}
		if isAsync && userContext().MatchString(text) {
			f.Problems.warnf(at, "UserContext is not carried from an asynchronous request to its response")
		}
	}
}

// statements returns the first line of each ESQL statement that the flow can run.
func (f *Flow) statements() map[esql.Line]string {
	found, files := map[esql.Line]string{}, map[string][]string{}
	for module := range f.modules {
		for _, line := range module.Lines() {
			if source := f.workspace.byPath[absolute(line.File)]; files[line.File] == nil && source != nil {
				files[line.File] = strings.Split(source.text, "\n")
			}
			if lines := files[line.File]; line.Number > 0 && line.Number <= len(lines) {
				found[line] = lines[line.Number-1]
			}
		}
	}
	return found
}
