// Package admin implements the DISPLAY commands and the commands for authority and channel authentication records.
// It uses only the exported API of the core.
package admin

import (
	"iter"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Provider contributes to a status command such as DISPLAY CHSTATUS. Rows map keywords to canonical values. Its
// functions are optional.
type Provider struct {
	// Object is the word after DISPLAY.
	Object string
	// Rows returns additional rows that match the command's name and that its user may see (Request.List).
	// WHERE and the choice of attributes are applied afterwards.
	Rows func(*executor.Request) []map[string]string
	// Many is Rows for rows that are made one at a time. Its result can be used twice, also after the command has returned.
	Many func(*executor.Request) iter.Seq[map[string]string]
	// Amend changes a built-in row.
	Amend func(*executor.Request, map[string]string)
	// Values supplies live attributes of a definition, by keyword, given the object's name.
	Values map[string]func(name string) string
}

// exec is one command in execution.
type exec struct {
	*executor.Request
	m         *qmgr.Manager
	c         *attr.Command
	providers []Provider
	provided  bool // the providers' rows have been added; a paged reply has them once

	skip func(row map[string]string) bool // rows that the command does not select; may be nil

	groupObjects []*qmgr.Object // QSGDISP(GROUP) definitions to display
}

var handlers = map[string]func(*exec) *attr.Reply{
	"DELETE AUTHREC":   (*exec).deleteAuthrec,
	"SET AUTHREC":      (*exec).setAuthrec,
	"SET CHLAUTH":      (*exec).setChlauth,
	"DISPLAY AUTHREC":  (*exec).displayAuthrec,
	"DISPLAY AUTHSERV": (*exec).displayAuthserv,
	"DISPLAY CHLAUTH":  (*exec).displayChlauth,
	"DISPLAY CHSTATUS": (*exec).displayChstatus,
	"DISPLAY CONN":     (*exec).displayConn,
	"DISPLAY ENTAUTH":  (*exec).displayEntauth,
	"DISPLAY LSSTATUS": (*exec).displayLsstatus,
	"DISPLAY PUBSUB":   (*exec).displayPubsub,
	"DISPLAY QMSTATUS": (*exec).displayQmstatus,
	"DISPLAY QSTATUS":  (*exec).displayQstatus,
	"DISPLAY SBSTATUS": (*exec).displaySbstatus,
	"DISPLAY SVSTATUS": (*exec).displaySvstatus,
	"DISPLAY TPSTATUS": (*exec).displayTpstatus,
}

// Commands returns the handlers for an executor.Registry.
func Commands(providers ...Provider) []executor.Command {
	list := []executor.Command{{Verb: "REFRESH", Object: "QMGR", Types: []string{"CONFIGEV"}, Run: func(r *executor.Request) *attr.Reply {
		return (&exec{Request: r, m: r.Manager(), c: r.Command()}).refreshConfig()
	}}}
	add := func(verb, object string, run func(*exec) *attr.Reply) {
		own := slices.DeleteFunc(slices.Clone(providers), func(p Provider) bool { return p.Object != object })
		list = append(list, executor.Command{Verb: verb, Object: object, SelfContained: verb != "DISPLAY", Run: func(r *executor.Request) *attr.Reply {
			return run(&exec{Request: r, m: r.Manager(), c: r.Command(), providers: own})
		}})
	}
	for name, run := range handlers {
		verb, object, _ := strings.Cut(name, " ")
		add(verb, object, run)
	}
	for object := range displaySpecs {
		add("DISPLAY", object, (*exec).displayDefs)
	}
	return list
}
