// Package graph describes a message flow as nodes and wires, and validates it without a queue manager.
package graph

import (
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Size limits of one flow.
const (
	MaxNodes = 2000
	MaxWires = 4000
)

// Graph is the definition of one flow.
type Graph struct {
	Name      string
	Instances int // ADDINST
	Nodes     []Node
	Wires     []Wire // in execution order
}

// Node is an FNODE. Attrs holds canonical MQSC values by keyword; defaults may be left out.
type Node struct {
	Name, Type string
	Attrs      map[string]string
}

// Wire connects an output terminal to an input terminal.
type Wire struct{ From, FromTerm, To, ToTerm string }

// Get returns an attribute, or its default for the node's type.
func (n Node) Get(key string) string {
	if v, ok := n.Attrs[key]; ok {
		return v
	}
	if key == "TRANMODE" && n.isOutput() {
		return "AUTO"
	}
	if key == "TIMEOUT" && n.Type == "HTTPREQ" {
		return "120"
	}
	schema, _ := attr.SchemaOf("FNODE")
	if a, ok := schema.Lookup(key); ok {
		return a.Default
	}
	return ""
}

// Yes reports whether an attribute is YES.
func (n Node) Yes(key string) bool { return n.Get(key) == "YES" }

// Int returns a numeric attribute.
func (n Node) Int(key string) int {
	v, _ := strconv.Atoi(n.Get(key)) // the MQSC parser has checked it
	return v
}

// Serial reports whether an MQINPUT node runs on a single thread.
func (n Node) Serial() bool { return n.Get("ORDMODE") == "QORDER" || n.Yes("BROWSE") }

// IsInput reports whether messages enter the flow at the node.
func (n Node) IsInput() bool {
	return n.Type == "MQINPUT" || n.Type == "HTTPINPUT" || n.Type == "TIMER"
}

func (n Node) isOutput() bool { return n.Type == "MQOUTPUT" || n.Type == "MQREPLY" }

// Type lists the terminals and attributes of a node type.
type Type struct{ Inputs, Outputs, Attrs, Required []string }

func newType(inputs, outputs, required, optional string) Type {
	return Type{
		Inputs: strings.Fields(inputs), Outputs: strings.Fields(outputs),
		Attrs: strings.Fields(required + " " + optional + " DESCR"), Required: strings.Fields(required),
	}
}

var types = map[string]Type{
	"MQINPUT": newType("", "OUT FAILURE CATCH", "QNAME",
		"TRANMODE ORDMODE LOGORDER ALLMSGS COMITGRP CONVERT DOMAIN BROWSE MATCHMID MATCHCID TOPIC"),
	"MQOUTPUT": newType("IN", "OUT FAILURE", "",
		"DESTMODE QNAME QMNAME TRANMODE PERSIST NEWMSGID NEWCORID REQUEST REPLYQ REPLYQM CONTEXT"),
	"MQREPLY": newType("IN", "OUT FAILURE", "", "TRANMODE PERSIST NEWMSGID NEWCORID CONTEXT"),
	"MQGET": newType("IN", "OUT NOMSG WARNING FAILURE", "QNAME",
		"DOMAIN TRANMODE CONVERT BROWSE BYCORID BYMSGID WAITINT GENMODE COPYMSG MQMDLOC OUTLOC RESLOC"),
	"COMPUTE":  newType("IN", "OUT OUT1 OUT2 OUT3 OUT4 FAILURE", "MODULE", "CMPMODE EXTERNAL"),
	"FILTER":   newType("IN", "TRUE FALSE UNKNOWN FAILURE", "MODULE", "EXTERNAL"),
	"AGGRCTL":  newType("IN", "OUT CONTROL", "AGGRNAME", "TIMEOUT TMOLOC"),
	"AGGRREQ":  newType("IN", "OUT", "FOLDER", ""),
	"AGGREPLY": newType("IN CONTROL", "OUT UNKNOWN TIMEOUT CATCH FAILURE", "AGGRNAME", "UNKTMO TRANMODE"),
	"TRACE":    newType("IN", "OUT FAILURE", "", "TRDEST TRNUM TRTEXT"),
	"TRYCATCH": newType("IN", "TRY CATCH", "", ""),
	"THROW":    newType("IN", "", "", "EXCNUM EXCTEXT"),
	"FLOWORD":  newType("IN", "FIRST SECOND FAILURE", "", ""),
	"PASSTHRU": newType("IN", "OUT", "", ""),
	"LABEL":    newType("", "OUT", "LABEL", ""),
	"ROUTELBL": newType("IN", "FAILURE", "", "RTMODE"),

	"HTTPINPUT":  newType("", "OUT FAILURE CATCH TIMEOUT", "URLPATH", "DOMAIN CLNTWAIT MAXMSGL"),
	"HTTPREPLY":  newType("IN", "OUT FAILURE", "", ""),
	"HTTPHEADER": newType("IN", "OUT FAILURE", "", "ADDHDR SETHDR DELHDR"),
	"MQHEADER":   newType("IN", "OUT FAILURE", "", "ADDHDR SETHDR DELHDR"),
	"RESETCD":    newType("IN", "OUT FAILURE", "", "DOMAIN"),
	"PUBLISH":    newType("IN", "OUT NOMATCH FAILURE", "", "TOPIC TOPICOBJ"),

	"HTTPREQ": newType("IN", "OUT ERROR FAILURE", "URL",
		"METHOD TIMEOUT DOMAIN OUTLOC CERTLABL ALLOW CREDS MAXMSGL MAXCALLS REPEAT REPLYQ FOLDER"),
	"TIMER": newType("", "OUT FAILURE CATCH", "", "INTERVAL TRANMODE"),
}

// TypeOf looks up an NTYPE value. The caller must not change the slices.
func TypeOf(ntype string) (Type, bool) {
	t, ok := types[ntype]
	return t, ok
}
