package flowimport

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// nodeTypes maps the toolkit's node types to NTYPE values.
var nodeTypes = map[string]string{
	"MQInput": "MQINPUT", "MQOutput": "MQOUTPUT", "MQReply": "MQREPLY", "MQGet": "MQGET", "Compute": "COMPUTE", "Filter": "FILTER",
	"AggregateControl": "AGGRCTL", "AggregateRequest": "AGGRREQ", "AggregateReply": "AGGREPLY", "Trace": "TRACE",
	"TryCatch": "TRYCATCH", "Throw": "THROW", "FlowOrder": "FLOWORD", "Passthru": "PASSTHRU", "Label": "LABEL", "RouteToLabel": "ROUTELBL",
	"WSInput": "HTTPINPUT", "WSReply": "HTTPREPLY", "HTTPHeader": "HTTPHEADER", "MQHeader": "MQHEADER", "MSLMapping": "COMPUTE",
	"ResetContentDescriptor": "RESETCD", "Publication": "PUBLISH", "Log": "TRACE", "LogRequest": "TRACE",
	"WSRequest": "HTTPREQ", "HTTPAsyncRequest": "HTTPREQ", "TimeoutNotification": "TIMER",
}

// rule says which property supplies an attribute, and how its value is translated.
type rule struct {
	property  string
	translate func(string) (string, error)
}

// cause is what the summary says of a value that cannot be translated.
func (r rule) cause(value string) string {
	if r.property == "messageDomainProperty" {
		return "the " + value + " domain"
	}
	return "the value of " + r.property
}

var startMode = choice("manual=NO maintained=YES automatic=YES")

const yesNoChoices = "true=YES yes=YES false=NO no=NO"

var yesNo = choice(yesNoChoices)

// rules are keyed by FNODE attribute.
var rules = map[string]rule{
	"QNAME":    {"queueName", trimmed},
	"QMNAME":   {"queueManagerName", trimmed},
	"DOMAIN":   {"messageDomainProperty", choice("BLOB=BLOB XMLNSC=XMLNSC XMLNS=XMLNS XML=XML JSON=JSON")},
	"TRANMODE": {"transactionMode", choice(yesNoChoices + " automatic=AUTO")},
	"ORDMODE":  {"orderMode", choice("default=DEFAULT byUserId=USERID byQueueOrder=QORDER")},
	"LOGORDER": {"logicalOrder", yesNo},
	"ALLMSGS":  {"allMsgsAvailable", yesNo},
	"COMITGRP": {"commitByMessageGroup", yesNo},
	"CONVERT":  {"convert", yesNo},
	"BROWSE":   {"browse", yesNo},
	"MATCHMID": {"matchMsgId", identifier},
	"MATCHCID": {"matchCorrelId", identifier},
	"TOPIC":    {"topicProperty", trimmed},
	"DESTMODE": {"destinationMode", choice("fixed=QUEUE reply=REPLY list=LIST")},
	"PERSIST":  {"persistenceMode", choice("automatic=AUTO yes=YES no=NO asQdef=QDEF")},
	"NEWMSGID": {"newMsgId", yesNo},
	"NEWCORID": {"newCorrelId", yesNo},
	"REQUEST":  {"request", yesNo},
	"REPLYQ":   {"replyToQ", trimmed},
	"REPLYQM":  {"replyToQMgr", trimmed},
	"CONTEXT":  {"messageContext", choice("passAll=PASSALL setAll=PASSALL passIdentity=PASSID setIdentity=PASSID default=DEFAULT none=NONE")},
	"BYCORID":  {"getWithCorrelID", yesNo},
	"BYMSGID":  {"getWithMessageID", yesNo},
	"WAITINT":  {"waitInterval", number},
	"GENMODE":  {"generateMode", choice("message=MSG localEnvironment=LOCENV messageAndLocalEnvironment=LEMSG none=NONE")},
	"COPYMSG":  {"copyMessage", choice("none=NONE copyHeaders=HEADERS copyMessageHeaders=HEADERS copyEntireMessage=ALL")},
	"MQMDLOC":  {"inputMQMDLocation", trimmed},
	"OUTLOC":   {"outputDataLocation", trimmed},
	"RESLOC":   {"resultDataLocation", trimmed},
	"MODULE":   {"computeExpression", moduleName},
	"CMPMODE": {"computeMode", choice("message=MSG destination=LOCENV destinationAndMessage=LEMSG exception=EXC " +
		"exceptionAndMessage=EXCMSG exceptionAndDestination=EXCLE all=ALL")},
	"AGGRNAME": {"aggregateName", trimmed},
	"TIMEOUT":  {"timeoutInterval", number},
	"TMOLOC":   {"timeoutLocation", trimmed},
	"FOLDER":   {"folderName", trimmed},
	"UNKTMO":   {"unsolicitedTimeout", number},
	"TRDEST":   {"destination", choice("userTrace=LOG localError=LOG file=FILE none=NONE")},
	"TRNUM":    {"messageNumber", number},
	"TRTEXT":   {"pattern", tracePattern},
	"EXCNUM":   {"messageNumber", number},
	"EXCTEXT":  {"messageText", trimmed},
	"URLPATH":  {"URLSpecifier", urlPath},
	"CLNTWAIT": {"timeoutForClient", clientWait},
	"TOPICOBJ": {"subscriptionPoint", trimmed},
	"LABEL":    {"labelName", trimmed},
	"URL":      {"requestURL", trimmed},
	"METHOD":   {"httpMethod", choice("POST=POST GET=GET PUT=PUT PATCH=PATCH DELETE=DELETE HEAD=HEAD")},
	"CERTLABL": {"keyAlias", trimmed},
	"INTERVAL": {"timeoutInterval", number},
	"RTMODE":   {"mode", choice("routeToLast=LAST routeToFirst=FIRST")},
}

// policyAttributes maps the properties of an aggregation policy to AGGRPOL attributes.
var policyAttributes = map[string]string{"queuePrefix": "QPREFIX", "timeoutInterval": "TIMEOUT", "timeoutSeconds": "TIMEOUT", "timeoutThreads": "TMOTHRDS"}

// harmless are settings that have no attribute but ask for what happens anyway.
var harmless = properties{"validateMaster": "none", "connection": "SERVER", "componentLevel": "flow", "messageCatalog": "BIPmsgs",
	"parseQueryString": "true", "useHTTPS": "true", "faultFormat": "JSON"}

// ignoredBecause explains the effect of ignoring a property.
var ignoredBecause = map[string]string{
	"filePath": "; traces go to errors/flowtrace.log", "validateMaster": "; messages are not validated",
	"connection": localQueues, "destinationQueueManagerName": localQueues, "queueManagerHostname": localQueues, "policyUrl": localQueues,
	"faultFormat": "; faults are JSON",
	"protocol":    verifiedTLS, "hostnameChecking": verifiedTLS, "allowedCiphers": verifiedTLS,
	"followRedirection":   "; a status of 3xx is an error",
	"httpProxyLocation":   "; only the queue manager's HTTPS_PROXY can name a proxy",
	"retryMechanism":      "; a failed call goes to the Failure terminal at once",
	"securityProfileName": "; to send credentials, give the node CREDS",
	"uniqueIdentifier":    "; TimeoutRequest.Identifier is the name of the node",
	"logLevel":            "; the entry has the level info",
	"componentLevel":      "; all input nodes share the flow's additional instances",
}

const (
	localQueues = "; the node uses the queue manager that runs the flow"
	verifiedTLS = "; HTTPS always uses TLS 1.2 or later, and verifies the server's name"
)

// choice translates by a list of from=to pairs, ignoring case.
func choice(pairs string) func(string) (string, error) {
	table := map[string]string{}
	for pair := range strings.FieldsSeq(pairs) {
		from, to, _ := strings.Cut(pair, "=")
		table[from] = to
	}
	return func(value string) (string, error) {
		for from, to := range table {
			if strings.EqualFold(from, strings.TrimSpace(value)) {
				return to, nil
			}
		}
		return "", fmt.Errorf("not supported; use one of %s", strings.Join(slices.Sorted(maps.Keys(table)), ", "))
	}
}

func trimmed(value string) (string, error) { return strings.TrimSpace(printable(value)), nil }

// number rounds up, so that a timeout of half a second does not become "no timeout".
func number(value string) (string, error) {
	f, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
	if err != nil || math.IsNaN(f) || math.Abs(f) > math.MaxInt32 {
		return "", errors.New("not a valid number")
	}
	return strconv.Itoa(int(math.Ceil(f))), nil
}

func identifier(value string) (string, error) {
	digits := strings.TrimPrefix(strings.ToUpper(strings.TrimSpace(value)), "0X")
	if id, err := hex.DecodeString(digits); err != nil || len(id) > 24 {
		return "", errors.New("not a hexadecimal identifier of up to 24 bytes")
	}
	return digits + strings.Repeat("0", 48-len(digits)), nil
}

// moduleName turns esql://routine/a.b#Module.Main into a.b.Module.
func moduleName(value string) (string, error) {
	name := strings.TrimPrefix(strings.TrimSpace(value), "esql://routine/")
	if i := strings.LastIndex(name, "."); i > 0 && strings.EqualFold(name[i:], ".Main") {
		name = name[:i]
	}
	return trimmed(strings.TrimPrefix(strings.Replace(name, "#", ".", 1), "."))
}

func tracePattern(value string) (string, error) {
	_, err := esql.CompilePattern(value, esql.Options{})
	return printable(strings.NewReplacer("\r\n", `\n`, "\n", `\n`).Replace(value)), err
}

// urlPath also accepts a whole URL, or a path without its first slash.
func urlPath(value string) (string, error) {
	if _, rest, ok := strings.Cut(value, "://"); ok {
		_, value, _ = strings.Cut(rest, "/")
	}
	return trimmed("/" + strings.TrimLeft(value, " /"))
}

// clientWait turns 0, which means no limit, into the longest wait.
func clientWait(value string) (string, error) {
	if strings.TrimSpace(value) == "0" {
		return "3600", nil
	}
	return number(value)
}
