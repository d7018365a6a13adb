package branches

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// clearCommand returns the command that clears a selection, and whether MQSC reads exactly that selection from it.
func clearCommand(s *pubsub.Selection) (command string, exact bool) {
	clear := statement.Statement{Verb: "CLEAR", Kind: "TOPICSTR", Name: s.Pattern, Items: []attr.Item{statement.Option("CLRTYPE",
		"RETAINED")}}
	if s.Application != "" {
		clear.Items = append(clear.Items, attr.Item{Key: "APPLNAME", Val: s.Application})
	}
	if s.Characters {
		clear.Items = append(clear.Items, statement.Option("WSCHEMA", "CHAR"))
	}
	parsed, err := clear.Command(false)
	if err != nil {
		return "", false
	}
	application, _ := parsed.Get("APPLNAME")
	return clear.String(), clear.Exact() && application == s.Application && textfile.Escape(application) == application
}

// dropInexpressible takes the selection from each row whose clear MQSC cannot express, so that no button offers it.
func dropInexpressible(rows []pubsub.BranchRow) {
	for i := range rows {
		row := &rows[i]
		if row.Selection == nil || row.KeptBy != pubsub.KeptByRetained {
			continue
		}
		if _, exact := clearCommand(row.Selection); !exact {
			row.Selection = nil
		}
	}
}

// clear returns the remedy for the retained publications of a row that has a selection.
func (p *planner) clear(row *pubsub.BranchRow) Remedy {
	command, exact := clearCommand(row.Selection)
	if !exact {
		return Remedy{Effect: "CLEAR TOPICSTR cannot name these topics, because of the characters in the pattern or the application's name."}
	}
	what, afterwards := counted(row.Retained, "retained publication"), "New subscribers will not receive them."
	if p.m.Subscriptions().NeighborsMayReplay() {
		afterwards = "A neighbor can send its copies back; to remove those too, add SCOPE(GLOBAL) on the publisher's queue manager."
	}
	return Remedy{ID: "clear", Label: "Clear " + what, Commands: []string{command}, Discards: new(row.Retained), Selection: row.Selection,
		Effect: fmt.Sprintf("Removes %s (%s) from %s. %s %s%s", what, size(row.Bytes), p.where(row), afterwards, publishers(row),
			p.whenUnusedGo())}
}

// publishers names the applications of a row whose selection has none, if there are several.
func publishers(row *pubsub.BranchRow) string {
	if row.Selection.Application != "" || row.Applications < 2 {
		return ""
	}
	var names []string
	for _, share := range row.AddedBy[:min(len(row.AddedBy), namedApplications)] {
		names = append(names, share.Application)
	}
	if row.Applications > len(names) {
		return fmt.Sprintf("The topics are from %s, such as %s. ", counted(int64(row.Applications), "client"), strings.Join(names, ", "))
	}
	return fmt.Sprintf("The topics are from %s: select one application to spare the others. ", strings.Join(names, ", "))
}
