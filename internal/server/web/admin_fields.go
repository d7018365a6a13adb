package web

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// How the attributes of DISPLAY commands appear in the resources of IBM's REST API.

// displayRow holds canonical values by keyword.
type displayRow map[string]string

// resource is a JSON object.
type resource map[string]any

// field is one attribute of a resource. A row without its keyword does not have it.
type field struct {
	path    string // with dots between the names of nested objects
	keyword string
	convert func(value string, row displayRow) any
}

func (r resource) fill(fields []field, row displayRow) {
	for _, f := range fields {
		value, applies := row[f.keyword]
		if !applies {
			continue
		}
		object, names := r, strings.Split(f.path, ".")
		for _, name := range names[:len(names)-1] {
			if object[name] == nil {
				object[name] = resource{}
			}
			object = object[name].(resource)
		}
		object[names[len(names)-1]] = f.convert(value, row)
	}
}

// selectFields returns the fields that a query parameter lists, by their paths or those of their objects. An asterisk is all.
func selectFields(all []field, parameter, list string) ([]field, error) {
	paths := strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
	for _, path := range paths {
		if !slices.ContainsFunc(all, func(f field) bool { return f.within(path) }) {
			return nil, exchange.Refuse("MQWB9104E", "%s=%s is not available; %[1]s=* shows what is", parameter, exchange.Clip(path))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(f field) bool { return !slices.ContainsFunc(paths, f.within) }), nil
}

func (f field) within(path string) bool {
	return path == "*" || f.path == path || strings.HasPrefix(f.path, path+".")
}

func asText(value string, _ displayRow) any { return value }

func asWord(value string, _ displayRow) any { return strings.ToLower(value) }

// asNumber gives -1 for a value that is not monitored.
func asNumber(value string, _ displayRow) any {
	if value == "NO" { // UNCOM
		return 0
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return -1
	}
	return n
}

func asFlag(set string) func(string, displayRow) any {
	return func(value string, _ displayRow) any { return value == set }
}

// asWords is asWord, apart from the given values.
func asWords(words map[string]string) func(string, displayRow) any {
	return func(value string, row displayRow) any {
		if word, renamed := words[value]; renamed {
			return word
		}
		return asWord(value, row)
	}
}

func asPartOfPair(index int) func(string, displayRow) any {
	return func(value string, row displayRow) any {
		first, second, _ := strings.Cut(value, attr.ListSep)
		return asNumber([]string{first, second}[index], row)
	}
}

// asTime joins a date with the time of day in another attribute. A blank date gives "".
func asTime(timeKeyword string) func(string, displayRow) any {
	return func(date string, row displayRow) any {
		t, err := time.ParseInLocation("2006-01-02 15.04.05", date+" "+row[timeKeyword], time.Local)
		if err != nil {
			return ""
		}
		return t.UTC().Format("2006-01-02T15:04:05.000Z")
	}
}

// lowerCamel turns "Ending immediately" into "endingImmediately".
func lowerCamel(text string) string {
	words := strings.Fields(strings.ToLower(text))
	for i := 1; i < len(words); i++ {
		words[i] = strings.ToUpper(words[i][:1]) + words[i][1:]
	}
	return strings.Join(words, "")
}

var qmgrStatusFields = []field{
	{"status.started", "STARTDA", asTime("STARTTI")},
	{"status.connectionCount", "CONNS", asNumber},
	{"status.channelInitiatorState", "CHINIT", asWord},
	{"status.ldapConnectionState", "LDAPCONN", asWords(map[string]string{"INACTIVE": "disconnected"})},
	{"status.publishSubscribeState", "STATUS", asWords(map[string]string{"ACTIVE": "running", "INACTIVE": "stopped", "COMPAT": "compatibility"})},
}

var queueStatusFields = []field{
	{"status.currentDepth", "CURDEPTH", asNumber},
	{"status.lastGet", "LGETDATE", asTime("LGETTIME")},
	{"status.lastPut", "LPUTDATE", asTime("LPUTTIME")},
	{"status.mediaRecoveryLogExtent", "MEDIALOG", asText},
	{"status.monitoringRate", "MONQ", asWord},
	{"status.oldestMessageAge", "MSGAGE", asNumber},
	{"status.onQueueTime.shortSamplePeriod", "QTIME", asPartOfPair(0)},
	{"status.onQueueTime.longSamplePeriod", "QTIME", asPartOfPair(1)},
	{"status.openInputCount", "IPPROCS", asNumber},
	{"status.openOutputCount", "OPPROCS", asNumber},
	{"status.uncommittedMessages", "UNCOM", asNumber},
}

var queueFields = []field{
	{"general.description", "DESCR", asText},
	{"general.inhibitGet", "GET", asFlag("DISABLED")},
	{"general.inhibitPut", "PUT", asFlag("DISABLED")},
	{"general.isTransmissionQueue", "USAGE", asFlag("XMITQ")},
	{"alias.targetName", "TARGET", asText},
	{"alias.targetType", "TARGTYPE", asWord},
	{"remote.queueName", "RNAME", asText},
	{"remote.qmgrName", "RQMNAME", asText},
	{"remote.transmissionQueueName", "XMITQ", asText},
	{"applicationDefaults.messagePersistence", "DEFPSIST", asWords(map[string]string{"YES": "persistent", "NO": "nonPersistent"})},
	{"applicationDefaults.messagePriority", "DEFPRTY", asNumber},
	{"cluster.name", "CLUSTER", asText},
	{"cluster.namelist", "CLUSNL", asText},
	{"storage.maximumDepth", "MAXDEPTH", asNumber},
	{"storage.maximumMessageLength", "MAXMSGL", asNumber},
	{"storage.messageDeliverySequence", "MSGDLVSQ", asWord},
	{"storage.nonPersistentMessageClass", "NPMCLASS", asWord},
	{"extended.backoutRequeueQueueName", "BOQNAME", asText},
	{"extended.backoutThreshold", "BOTHRESH", asNumber},
	{"timestamps.created", "CRDATE", asTime("CRTIME")},
	{"timestamps.altered", "ALTDATE", asTime("ALTTIME")},
}
