package access

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

var update = flag.Bool("update", false, "rewrite docs/reference/authority.md")

func TestEveryCommandHasOneRow(t *testing.T) {
	const zOSOnly = 3
	rows := map[string]int{}
	for _, row := range Commands {
		for _, name := range row.Expand() {
			rows[name]++
		}
	}
	for _, v := range attr.Verbs() {
		name := v.Verb + " " + v.Object
		if rows[name] != 1 && v.Priority != zOSOnly && v.Verb != "END" {
			t.Errorf("%s has %d rows in Commands", name, rows[name])
		}
		delete(rows, name)
	}
	for name := range rows {
		t.Errorf("%s has a row, but is not a command", name)
	}
}

// Attributes that name another object, but do not make the queue manager put to it, or are checked elsewhere.
var notTargets = strings.Fields(`CFSTRUCT CLUSNL CLUSTER CMDSCOPE COMMINFO CONNAUTH LIKE NAMES PARENT QMNAME REPOS REPOSNL SSLCRLNL
	TMPMODEL TOPICOBJ DEST DESTQMGR`)

func TestEveryAttributeThatNamesAnObjectIsClassified(t *testing.T) {
	for _, kind := range attr.Kinds() {
		if objdef.AuthTypeOf(objdef.ClassOf(kind)) == "" && kind != "SUB" {
			continue // only administrators define it
		}
		schema, _ := attr.SchemaOf(kind)
		for _, a := range schema.Attrs {
			isTarget := slices.ContainsFunc(Targets, func(target Target) bool {
				return slices.Contains(target.Attributes, a.Name) &&
					(slices.Contains(target.Kinds, string(kind)) || slices.Contains(target.Kinds, objdef.Subtype(kind)))
			})
			if (a.Type == attr.TName || a.Type == attr.TListName) && !a.Positional && (a.Define == attr.Yes || a.Alter == attr.Yes) &&
				!isTarget && !slices.Contains(notTargets, a.Name) {
				t.Errorf("%s %s is in neither Targets nor notTargets", kind, a.Name)
			}
		}
	}
}

const introduction = `<!-- Written by "go test ./internal/auth/access -update" from table.go and targets.go there. Do not edit. -->
# Authority for commands and HTTP routes

Administrators may do everything. Other users need CONNECT on the queue manager and what is listed here, in MQSC, PCF, REST and the
console alike. [Security](../security.md#authority-records) explains the records, and lists what MQI calls need.
`

var scopeTexts = map[Scope]string{
	Administrator: "Administrators only",
	QueueManager:  "%s on the queue manager",
	Object:        "%s on the object",
	NewObject:     "%s on the type (`@class`), DSP on the LIKE object, and CHG on a replaced object",
	Listed:        "%s on each object, or on a subscription's topic; the reply omits the others",
	Topic:         "%s on a topic object at or above the topic, or above its first wildcard",
	Shown:         "%s on the queue manager; the reply has only what DISPLAY would show",
	Every:         "%s on the queue manager, and DSP on every object",
	Opened:        "What the [opens](../security.md#authority-records) need",
	FlowList:      "The flow's HTTPUSER names the user, or its HTTPGRP one of the user's groups",
	LoggedIn:      "A login",
	Public:        "Nothing",
}

func writeRows(b *strings.Builder, heading, column string, rows []Row) {
	fmt.Fprintf(b, "\n## %s\n\n| %s | Authority |\n|---|---|\n", heading, column)
	for _, row := range rows {
		text := strings.Replace(scopeTexts[row.Scope], "%s", strings.ReplaceAll(row.Auth.String(), " ", " and "), 1)
		if row.Local && row.Scope == Administrator {
			text = "Administrators, and [local users](../security.md#local-users) within their authority"
		} else if row.Local {
			text += ". Also for [local users](../security.md#local-users), within their authority"
		}
		fmt.Fprintf(b, "| `%s` | %s |\n", strings.Join(row.Expand(), "`, `"), text)
	}
}

func TestManualMatchesTheTables(t *testing.T) {
	var b strings.Builder
	b.WriteString(introduction)
	writeRows(&b, "Commands", "Commands", Commands)
	b.WriteString("\nDELETE with PURGE also needs CLR, and CLEAR TOPICSTR with SCOPE(GLOBAL) also needs PUB.\n" +
		"RESET QSTATS is available only in PCF. Only administrators see the SOURCE of ESQL.\n")
	b.WriteString("\n## Attributes with a target\n\nThe queue manager acts on these attributes with its own authority, so a user who changes one needs authority " +
		"for its target too.\nA new object may keep the values of its SYSTEM.DEFAULT object. To name a dynamic queue as a target also needs CRT on queues,\nbecause its creator could delete it and leave the attribute pointing to another queue. " +
		"[Subscriptions](../security.md#authority-records) have similar rules.\n\n| Objects | Attributes | Authority |\n|---|---|---|\n")
	for _, target := range Targets {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", strings.Join(target.Kinds, ", "), strings.Join(target.Attributes, ", "), target.Needs)
	}
	writeRows(&b, "HTTP routes", "Routes (`vN` is v1, v2 or v3)", Routes)
	b.WriteString("\nMoving and retrying messages open the destination with MQOO_PASS_ALL_CONTEXT, which needs PASSALL.\n")
	const page = "../../../docs/reference/authority.md"
	if *update {
		if err := os.WriteFile(page, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if text, err := os.ReadFile(page); string(text) != b.String() {
		t.Errorf("%s is out of date (%v): run this test with -update", page, err)
	}
}
