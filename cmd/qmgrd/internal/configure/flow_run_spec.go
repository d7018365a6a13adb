package configure

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flow/flowrun"
	"github.com/qmgrd/qmgrd/internal/flow/flowrun/casefile"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/place"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// flowRun is the arguments of one flow run, from the command line or from a case.
type flowRun struct {
	env      *cli.Env
	files    []string
	options  []runOption
	dir      string            // of the case
	sections map[string][]byte // of the case
	bodies   map[string][]byte // the files and sections that have been read, by their names in the arguments
}

// path returns where a file of the arguments is.
func (r *flowRun) path(name string) string {
	if r.dir == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(r.dir, filepath.FromSlash(strings.ReplaceAll(name, `\`, "/")))
}

// read returns a section of the case, or else a file.
func (r *flowRun) read(name string) (data []byte, err error) {
	data, found := r.bodies[name]
	if !found {
		data, found = r.sections[name]
	}
	if !found {
		data, err = readCaseFile(r.env, r.path(name))
	}
	r.bodies[name] = data
	return data, err
}

func readCaseFile(e *cli.Env, path string) ([]byte, error) {
	in, err := openFile(e, path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	data, err := load.ReadAtMost(in, path, casefile.MaxSize)
	if errors.Is(err, load.ErrTooLarge) {
		return nil, fmt.Errorf("%s is larger than %d MiB", path, casefile.MaxSize>>20)
	}
	return data, err
}

// messageOption is the value of --put, --replay, --post or --reply.
type messageOption struct {
	target, file, suffix string
	delay                time.Duration
	status               int // of a web service
}

var (
	delayNames    = map[string]string{"put": "at", "replay": "at", "post": "at", "reply": "after"}
	messageSyntax = lazy.Regexp(`^([^=]+)=(.+?)((?:,\w+=[^,=]*)*)$`)
	webSyntax     = lazy.Regexp(`^(/.*?)=([^=]+?)((?:,\w+=[^,=]*)*)$`) // the path may have a query
)

func isURL(target string) bool { return strings.Contains(target, "://") }

func parseMessageOption(o runOption) (m messageOption, err error) {
	syntax, usage := messageSyntax, fmt.Errorf("write QUEUE=FILE or QUEUE=FILE,%s=3s", delayNames[o.name])
	isService := o.name == "reply" && isURL(o.value)
	if o.name == "post" {
		syntax, usage = webSyntax, errors.New("write /PATH=FILE or /PATH=FILE,at=3s")
	} else if isService {
		usage = errors.New("write URL=FILE or URL=FILE,after=3s,status=503, with a URL that has no query")
	}
	parts := syntax().FindStringSubmatch(o.value)
	if delayNames[o.name] == "" || parts == nil {
		return m, usage
	}
	m = messageOption{target: parts[1], file: parts[2], suffix: parts[3], status: http.StatusOK}
	for _, setting := range strings.Split(m.suffix, ",")[1:] {
		switch name, value, _ := strings.Cut(setting, "="); {
		case strings.Count(m.suffix, ","+name+"=") > 1:
			return m, usage
		case name == delayNames[o.name]:
			m.delay, err = parseVirtualTime(value)
		case name == "status" && isService:
			if m.status, err = strconv.Atoi(value); err != nil || m.status < 200 || m.status > 599 {
				err = errors.New("write a status from 200 to 599")
			}
		default:
			return m, usage
		}
		if err != nil {
			return m, err
		}
	}
	if isService && strings.Contains(m.target, "?") {
		return m, usage
	}
	return m, nil
}

// addService adds a web service at a URL.
func addService(spec *flowrun.Spec, address string, s flowrun.Service) (err error) {
	if strings.ContainsAny(address, "*?{}") {
		return errors.New("write the URL without a wildcard, parameter or query; it matches every path below its own")
	}
	s.URL, err = place.Parse(address)
	spec.Services = append(spec.Services, s)
	return err
}

func parseVirtualTime(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d > flowrun.MaxTime {
		return 0, fmt.Errorf("write a duration such as 500ms, 3s or 10m, up to %.0fh", flowrun.MaxTime.Hours())
	}
	return d, nil
}

// spec reads everything that the arguments name.
func (r *flowRun) spec() (spec flowrun.Spec, err error) {
	r.bodies, spec.Env, spec.QMgr = map[string][]byte{}, map[string]string{}, "QM1"
	for _, o := range r.options {
		if err := r.apply(&spec, o); err != nil {
			return spec, fmt.Errorf("--%s %s: %w", o.name, o.value, err)
		}
	}
	var first []byte
	if len(spec.Inputs) > 0 {
		first = spec.Inputs[0].Body
	}
	spec.Now = cmp.Or(spec.Now, time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC))
	if spec.Scripts, err = r.scripts(first); err != nil {
		return spec, err
	}
	for name := range r.sections {
		if _, used := r.bodies[name]; !used {
			return spec, fmt.Errorf("no line of the case names its section %s", name)
		}
	}
	return spec, nil
}

func (r *flowRun) apply(spec *flowrun.Spec, o runOption) (err error) {
	switch o.name {
	case "put", "replay", "post", "reply":
		return r.addMessages(spec, o)
	case "refuse":
		return addService(spec, o.value, flowrun.Service{Refuses: true})
	case "silent":
		if isURL(o.value) {
			return addService(spec, o.value, flowrun.Service{Silent: true})
		}
		spec.BackEnds = append(spec.BackEnds, flowrun.BackEnd{Queue: o.value, Silent: true})
	case "now":
		spec.Now, err = parseStart(o.value)
	case "for":
		if spec.For, err = parseVirtualTime(o.value); err == nil && spec.For == 0 {
			err = errors.New("it must be above 0")
		}
	case "mask":
		var mask *regexp.Regexp
		if mask, err = regexp.Compile(o.value); err == nil && mask.MatchString("") {
			err = errors.New("it matches everywhere")
		}
		spec.Masks = append(spec.Masks, mask)
	case "qmgr":
		if spec.QMgr = o.value; !managerName().MatchString(o.value) {
			err = errors.New("it is not the name of a queue manager")
		}
	case "env":
		name, value, found := strings.Cut(o.value, "=")
		if spec.Env[name] = value; !found {
			err = errors.New("write NAME=VALUE")
		}
	}
	return err
}

var managerName = lazy.Regexp(`^[A-Za-z0-9._/%]{1,48}$`)

// parseStart reads --now. Its offset becomes the local time zone, whatever the zone of this machine is.
func parseStart(text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", time.DateTime, time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, time.UTC); err == nil && t.Year() > 1970 && t.Year() < 2200 {
			return t, nil
		}
	}
	return time.Time{}, errors.New("write a time between 1971 and 2199, such as 2026-07-01 or 2026-07-01T09:00:00+02:00")
}

func (r *flowRun) addMessages(spec *flowrun.Spec, o runOption) error {
	m, err := parseMessageOption(o)
	if err != nil {
		return err
	}
	body, err := r.read(m.file)
	if err != nil {
		return err
	}
	switch o.name {
	case "put":
		spec.Inputs = append(spec.Inputs, flowrun.Input{Queue: m.target, Body: body, At: m.delay})
	case "post":
		spec.Inputs = append(spec.Inputs, flowrun.Input{Path: m.target, Body: body, At: m.delay})
	case "reply":
		if isURL(m.target) {
			return addService(spec, m.target, flowrun.Service{Status: m.status, Body: body, After: m.delay})
		}
		spec.BackEnds = append(spec.BackEnds, flowrun.BackEnd{Queue: m.target, Body: body, After: m.delay})
	case "replay":
		return addCaptured(spec, m, body)
	}
	return nil
}

// addCaptured adds the messages that qmgrd browse --json --raw has printed. The first gives the run its time, unless --now does.
func addCaptured(spec *flowrun.Spec, option messageOption, data []byte) error {
	const advice = "capture the messages with qmgrd browse --json --raw"
	data, err := textfile.Decode(data)
	if err != nil {
		return err
	}
	for decoder, count := json.NewDecoder(bytes.NewReader(data)), 0; ; count++ {
		var m api.Message
		switch err := decoder.Decode(&m); {
		case errors.Is(err, io.EOF) && count > 0:
			return nil
		case err != nil || m.MessageID == "":
			return fmt.Errorf("message %d cannot be read; %s", count+1, advice)
		case len(m.Properties) > 0 && m.Format != mqi.MQFMT_RF_HEADER_2 && m.Format != mqi.MQFMT_DEAD_LETTER_HEADER:
			return fmt.Errorf("message %d lacks the header of its properties; %s", count+1, advice)
		}
		md, err := descriptorOf(&m)
		if err != nil {
			return fmt.Errorf("message %d: %w", count+1, err)
		}
		if put := m.Time(); spec.Now.IsZero() && put.Year() > 1970 && put.Year() < 2200 {
			spec.Now = put
		}
		spec.Inputs = append(spec.Inputs, flowrun.Input{Queue: option.target, MD: md, Body: m.Data(), At: option.delay})
	}
}

func descriptorOf(m *api.Message) (*mqi.MD, error) {
	md := &mqi.MD{Version: mqi.MQMD_VERSION_2, Report: m.Report, MsgType: m.MessageType, Expiry: m.Expiry, Feedback: m.Feedback,
		Encoding: m.Encoding, CodedCharSetID: m.CodedCharSetID, Format: m.Format, Priority: m.Priority, Persistence: m.Persistence,
		ReplyToQ: m.ReplyToQueue, ReplyToQMgr: m.ReplyToQmgr, UserIdentifier: m.UserIdentifier, ApplIdentityData: m.ApplIdentityData,
		PutApplType: m.PutApplType, PutApplName: m.PutApplName, PutDate: m.PutDate, PutTime: m.PutTime, ApplOriginData: m.ApplOriginData,
		MsgSeqNumber: m.MsgSeqNumber, Offset: m.Offset, MsgFlags: m.MsgFlags, OriginalLength: m.OriginalLength}
	decode := func(field []byte, text string) error {
		b, err := hex.DecodeString(text)
		if err != nil || copy(field, b) < len(b) {
			return fmt.Errorf("%.80q is not an identifier", text)
		}
		return nil
	}
	return md, cmp.Or(decode(md.MsgID[:], m.MessageID), decode(md.CorrelID[:], m.CorrelationID), decode(md.GroupID[:], m.GroupID),
		decode(md.AccountingToken[:], m.AccountingToken))
}

// valuesOf returns the values of one flag.
func (r *flowRun) valuesOf(name string) (values []string) {
	for _, o := range r.options {
		if o.name == name {
			values = append(values, o.value)
		}
	}
	return values
}

// scripts returns those of the arguments, or the one for --module. first is the body of the first input.
func (r *flowRun) scripts(first []byte) ([]diff.Script, error) {
	module, domain := cmp.Or(r.valuesOf("module")...), cmp.Or(r.valuesOf("domain")...)
	t := templates{held: map[string][]byte{}}
	t.vars.Assignments = r.valuesOf("var")
	for _, file := range r.valuesOf("var-file") {
		t.vars.Files = append(t.vars.Files, r.path(file))
	}
	var names []string
	for _, file := range r.files {
		names = append(names, r.path(file))
		if text, isSection := r.sections[file]; isSection && module == "" {
			t.held[r.path(file)], r.bodies[file] = text, text
		}
	}
	switch {
	case len(names) == 0:
		return nil, errors.New("the case names no script")
	case module == "" && domain != "":
		return nil, errors.New("--domain is only for --module; a flow has the DOMAIN of its input node")
	case module == "" && slices.ContainsFunc(names, isESQL):
		return nil, errors.New("to run an .esql file, add --module NAME, or name the script that has it in DEFINE ESQL")
	case module != "":
		script, err := r.moduleScript(module, cmp.Or(domain, domainOf(first)), names)
		if err != nil {
			return nil, err
		}
		names, t.held[moduleScriptName] = []string{moduleScriptName}, []byte(script)
	}
	return t.readDeployment(r.env, "", names)
}

const moduleScriptName = "the flow for --module"

func isESQL(name string) bool { return strings.EqualFold(filepath.Ext(name), ".esql") }

func domainOf(body []byte) string {
	switch text := strings.TrimSpace(textfile.Normalize(body[:min(len(body), 1024)])); {
	case strings.HasPrefix(text, "<"):
		return "XMLNSC"
	case strings.HasPrefix(text, "{"), strings.HasPrefix(text, "["):
		return "JSON"
	}
	return "BLOB"
}

// moduleScript defines a flow that passes the messages of queue IN to a module. Each terminal leads to a queue of its name.
func (r *flowRun) moduleScript(module, domain string, files []string) (string, error) {
	var b strings.Builder
	var sources []esql.Source
	for i, file := range files {
		if !isESQL(file) {
			return "", fmt.Errorf("%s: --module takes only .esql files", file)
		}
		text, err := readCaseFile(r.env, file)
		if err != nil {
			return "", err
		}
		sources = append(sources, esql.Source{File: file, Text: []byte(textfile.Normalize(text))})
		fmt.Fprintf(&b, "DEFINE ESQL(FILE%d) SRCFILE(%s)\n", i+1, mqsc.QuoteString(file))
	}
	nodeType, terminals := "COMPUTE", []string{"OUT", "OUT1", "OUT2", "OUT3", "OUT4"}
	if m, found := esql.Link(sources, esql.Options{Lenient: true}).Module(module); found && m.Kind == esql.Filter {
		nodeType, terminals = "FILTER", []string{"TRUE", "FALSE", "UNKNOWN"}
	}
	fmt.Fprintf(&b, "DEFINE QLOCAL(BACKOUT)\nDEFINE QLOCAL(IN) BOTHRESH(1) BOQNAME(BACKOUT)\nDEFINE FLOW(RUN)\n"+
		"DEFINE FNODE(IN) FLOW(RUN) NTYPE(MQINPUT) QNAME(IN) DOMAIN(%s)\nDEFINE FNODE(MODULE) FLOW(RUN) NTYPE(%s) MODULE(%s)\n"+
		"DEFINE FWIRE(RUN) FROM(IN) TO(MODULE)\n", mqsc.QuoteString(strings.ToUpper(domain)), nodeType, mqsc.QuoteString(module))
	for _, terminal := range terminals {
		fmt.Fprintf(&b, "DEFINE QLOCAL(%s)\nDEFINE FNODE(%[1]s) FLOW(RUN) NTYPE(MQOUTPUT) QNAME(%[1]s)\n"+
			"DEFINE FWIRE(RUN) FROM(MODULE) FTERM(%[1]s) TO(%[1]s)\n", terminal)
	}
	return b.String(), nil
}
