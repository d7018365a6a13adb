package export

import (
	"bufio"
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Comments at the start of an export, which qmgrd diff reads.
const (
	headerComment  = "qmgrd export of queue manager "
	formatSuffix   = " (format 2)"
	partialComment = "This is a part of the configuration."
	withoutComment = "Without the default "
)

// Baseline returns the definitions that an export leaves out while they are unchanged: those of a new queue manager. If an
// earlier release gave the default authorities to its creator's group, these records take the place of mqm's.
func Baseline(m *qmgr.Manager) (map[qmgr.Key]*objdef.Def, error) {
	initial, err := qmgr.InitialDefinitions(m)
	if err != nil {
		return nil, err
	}
	e := exporter{m: m, system: initial}
	records := slices.DeleteFunc(m.Definitions("*", objdef.ClassAuthrec), func(d *objdef.Def) bool { return !e.isDefaultAuthrec(d) })
	if slices.ContainsFunc(records, func(d *objdef.Def) bool { return d.Get("ENTITY") != objdef.OwnerGroup }) {
		maps.DeleteFunc(initial, func(k qmgr.Key, _ *objdef.Def) bool { return k.Class == objdef.ClassAuthrec })
	}
	for _, d := range records {
		initial[qmgr.Key{Class: objdef.ClassAuthrec, Name: d.Name}] = d
	}
	return initial, nil
}

// Includes reports whether an export has a definition. Applications create the others as they run.
func Includes(d *objdef.Def) bool {
	switch d.Kind {
	case "QLOCAL":
		return d.Get("DEFTYPE") == "PREDEFINED"
	case "SUB":
		return d.Get("DURABLE") != "NO" && d.Get("SUBTYPE") != "PROXY" && !d.SubExtra().Inbox // no command defines an MQTT session
	}
	return true
}

func keyText(k qmgr.Key) string {
	return string(k.Class) + " " + strings.ReplaceAll(k.Name, objdef.KeySep, " ")
}

// describeScope writes what the commands do not say: that they are a selection, or which neighbors and defaults they lack.
func (e *exporter) describeScope() {
	if cmp.Or(e.o.Export, "all") != "all" || cmp.Or(e.o.Type, "all") != "all" || e.o.Name != "" {
		e.comment(partialComment)
		return
	}
	if e.hidesAny() {
		e.comment(partialComment)
		e.comment("It lacks what the user may not display.")
		return
	}
	e.warnOfNeighbors()
	baseline, err := Baseline(e.m)
	e.err = cmp.Or(e.err, err)
	var gone []string
	for k, d := range baseline {
		o := e.m.Lookup(k.Class, k.Name)
		if k.Class != objdef.ClassChlauth && (o == nil || o.Def().Kind != d.Kind || o.Def().Get("AUTHLIST") != d.Get("AUTHLIST")) {
			gone = append(gone, keyText(k))
		}
	}
	slices.Sort(gone)
	for _, text := range gone {
		e.comment(withoutComment + text)
	}
}

// hidesAny reports whether Options.Sees leaves out a definition.
func (e *exporter) hidesAny() bool {
	if e.o.Sees == nil {
		return false
	}
	for k, d := range e.m.Catalog().Definitions() {
		if k.Class == graph.ClassESQL && !e.o.MQOnly || Includes(d) && !e.o.sees(d) {
			return true
		}
	}
	return false
}

// Header is what the comments at the start of a script say.
type Header struct {
	QueueManager string // blank unless the script is an export
	Partial      bool
	hasFormat    bool
	without      map[string]bool
}

// Legacy reports whether release 0.4.0 or an earlier one wrote the export. It then says neither whether it is Partial, nor what it Lacks.
func (h Header) Legacy() bool { return h.QueueManager != "" && !h.hasFormat }

// Lacks reports whether the exported queue manager did not have an object of its Baseline.
func (h Header) Lacks(k qmgr.Key) bool { return k.Class != objdef.ClassQmgr && h.without[keyText(k)] }

// ReadHeader reads the comments before a script's first command.
func ReadHeader(script []byte) Header {
	h := Header{without: map[string]bool{}}
	for lines := bufio.NewScanner(textfile.NewReader(bytes.NewReader(script))); lines.Scan(); {
		text, isComment := strings.CutPrefix(strings.TrimSpace(lines.Text()), "*")
		if !isComment && text != "" {
			break
		}
		text = strings.TrimSpace(text)
		if name, ok := strings.CutPrefix(text, headerComment); ok {
			h.QueueManager, h.hasFormat = strings.CutSuffix(name, formatSuffix)
		}
		if key, ok := strings.CutPrefix(text, withoutComment); ok {
			h.without[key] = true
		}
		h.Partial = h.Partial || text == partialComment
	}
	return h
}
