package support

import (
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Classes are the definitions that a support file has. Those that can be most numerous come last, where the size limit cuts.
var Classes = []objdef.Class{objdef.ClassQmgr, objdef.ClassListener, objdef.ClassService, objdef.ClassProcess, objdef.ClassAuthinfo,
	objdef.ClassComminfo, objdef.ClassCFStruct, objdef.ClassNamelist, objdef.ClassChannel, objdef.ClassClntconn, objdef.ClassChlauth,
	graph.ClassESQL, graph.ClassPolicy, graph.ClassFlow, graph.ClassNode, graph.ClassWire,
	objdef.ClassQueue, objdef.ClassTopic, objdef.ClassAuthrec, objdef.ClassSub}

// safeStrings are the attributes of free text that hold only names, addresses and identifiers. A new one is withheld until it is listed.
var safeStrings = setOf(`ADDRESS ADDRLIST AGGRNAME APPLNAME APPLTAG BASEDNG BASEDNU CERTLABL CLASSGRP CLASSUSR CLIENTID CLNTUSER CONN
	CONNAME ENTITY FINDGRP FOLDER GROUP GRPADDR GRPFIELD HTTPGRP HTTPUSER IGQUSER IPADDR LABEL LOCLADDR MCAUSER MODULE MODULES MQMDLOC
	OBJNAME OUTLOC PRINCIPAL PROFILE QMID QSGNAME RESLOC SHORTUSR SRCFILE SSLCERTI SSLCIPH SSLKEYR SSLPEER SUB SUBID SUBNAME SUBUSER
	TMOLOC TMPQPRFX TOPIC TOPICSTR TPROOT USERID USERLIST USRFIELD VERSION`)

func isSafe(a *attr.Attr) bool {
	freeText := a.Type == attr.TString || a.Type == attr.TListString || a.Type == attr.THex
	return !mqsc.HoldsPassword(a) && (!freeText || a.Positional || safeStrings[a.Name])
}

// unsafeKeywords are the spellings of the attributes whose values are withheld.
var unsafeKeywords = sync.OnceValue(func() map[string]bool {
	keywords := map[string]bool{}
	for _, kind := range attr.Kinds() {
		schema, _ := attr.SchemaOf(kind)
		for i := range schema.Attrs {
			if a := &schema.Attrs[i]; !isSafe(a) {
				keywords[a.Name] = true
				for _, synonym := range a.Syn {
					keywords[synonym] = true
				}
			}
		}
	}
	return keywords
})

func definitionsPart(s Source, f *filter) part {
	return part{name: "definitions.txt", about: "each object, with the attributes that differ from the initial values",
		write: func(w io.Writer) error {
			for _, class := range Classes {
				defs, err := s.Definitions(class)
				if err != nil {
					return err
				}
				for _, d := range defs {
					f.names.Store(d.Name, true)
					if _, err := io.WriteString(w, definitionLine(d)); err != nil {
						return err
					}
				}
			}
			return nil
		}}
}

func definitionLine(d *objdef.Def) string {
	var line strings.Builder
	fmt.Fprintf(&line, "%s %q", d.Kind, strings.ReplaceAll(d.Name, attr.ListSep, " "))
	for i := range d.Schema.Attrs {
		switch a, value := &d.Schema.Attrs[i], d.Val(i); {
		case a.Positional || value == a.Default:
		case isSafe(a) || strings.TrimSpace(value) == "":
			line.WriteString(" " + withoutCredentials(mqsc.ItemText(&attr.Item{Key: a.Name, Val: value, Attr: a})))
		default:
			line.WriteString(" " + a.Name + "(" + withheld + ")")
		}
	}
	return line.String() + "\n"
}
