package netview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// maxRecent is how many recent events a terminal shows for a queue manager.
const maxRecent = 3

// Text draws the view as a tree for a terminal with so many columns, which gets only the first recent events. With 0 columns,
// each finding is one whole line. Control characters are escaped.
func (v *View) Text(columns int) string {
	abridged := false
	var out strings.Builder
	indents := map[string]string{} // of what is below each queue manager
	for i, m := range v.Managers {
		continues := func(name string) bool {
			return slices.ContainsFunc(v.Managers[i+1:], func(later Manager) bool { return later.Via == name })
		}
		branch, indent := "", indents[m.Via]
		switch {
		case i == 0:
		case continues(m.Via):
			branch, indent = indent+"├─ ", indent+"│  "
		default:
			branch, indent = indent+"└─ ", indent+"   "
		}
		indents[m.Name] = indent
		margin := indent + "   "
		if continues(m.Name) {
			margin = indent + "│  "
		}
		out.WriteString(textwrap.Text(branch, margin+"  ", textfile.Escape(m.heading()), columns))
		for _, d := range m.details() {
			out.WriteString(textwrap.Text(margin+d.mark, margin+strings.Repeat(" ", textwrap.Width(d.mark)), textfile.Escape(d.text), columns))
		}
		recent, isCut := m.recentLines(margin, columns)
		out.WriteString(strings.Join(recent, ""))
		abridged = abridged || isCut
	}
	out.WriteString("\n")
	if abridged {
		out.WriteString(textwrap.Text("", "  ", "qmgrd top on a queue manager shows more of its recent events.", columns))
	}
	return out.String() + textwrap.Text("", "  ", v.summary(), columns)
}

// recentLines keeps past events from pushing the present state off a screen.
func (m *Manager) recentLines(margin string, columns int) (lines []string, isCut bool) {
	recent := m.withoutEffects(m.Recent)
	for i, f := range recent {
		if columns > 0 && i == maxRecent {
			return append(lines, fmt.Sprintf("%s· Recently: %d more\n", margin, len(recent)-i)), true
		}
		lines = append(lines, textwrap.Text(margin+"· ", margin+"  ", textfile.Escape("Recently: "+f.text()), columns))
	}
	return lines, false
}

func (v *View) summary() string {
	var counts []string
	for _, state := range []State{OK, Partial, Warning, Problem, Unknown} {
		if n := v.Count(state); n > 0 {
			counts = append(counts, fmt.Sprint(n, " ", state))
		}
	}
	if v.Truncated {
		counts = append(counts, fmt.Sprintf("and more than the limit of %d", MaxManagers))
	}
	return "Queue managers: " + strings.Join(counts, ", ")
}

func (m *Manager) heading() string {
	text := m.Name + "  " + strings.ToUpper(string(m.State))
	if len(m.Roles) > 0 {
		text += "  (" + strings.Join(m.Roles, ", ") + ")"
	}
	return text
}

// withoutEffects leaves out the findings that are drawn below their cause.
func (m *Manager) withoutEffects(list []Finding) []Finding {
	key := func(f Finding) [3]string { return [3]string{f.Kind, f.Name, f.Problem} }
	isEffect := map[[3]string]bool{}
	for _, f := range m.Findings {
		for _, effect := range f.Effects {
			isEffect[key(effect)] = effect.Name != ""
		}
	}
	return slices.DeleteFunc(slices.Clone(list), func(f Finding) bool { return isEffect[key(f)] })
}

// detail is a line below a queue manager.
type detail struct{ mark, text string }

func (m *Manager) details() (lines []detail) {
	if m.Reason != "" {
		lines = append(lines, detail{"? ", m.Reason})
	}
	if m.Partial && m.State != Partial {
		lines = append(lines, detail{"? ", "you are not an administrator there, and see only what you may display"})
	}
	for _, link := range m.Links {
		lines = append(lines, detail{"→ ", link.text()})
	}
	for _, f := range m.withoutEffects(m.Findings) {
		lines = append(lines, detail{"! ", f.text()})
		for _, effect := range f.Effects {
			lines = append(lines, detail{"  ↳ ", effect.text()})
		}
	}
	return lines
}

func (l *Link) text() string {
	text := fmt.Sprintf("%s: %s %s", l.To, l.Channel, l.Status)
	switch oldest := time.Duration(l.Oldest) * time.Second; {
	case l.Backlog < 0:
		text += ", backlog unknown"
	case l.Backlog > 0 && l.Shared:
		text += fmt.Sprintf(", %d waiting, oldest at most %v", l.Backlog, oldest)
	case l.Backlog > 0:
		text += fmt.Sprintf(", %d waiting, oldest %v", l.Backlog, oldest)
	}
	return text
}

func (f *Finding) text() string {
	text := f.Problem
	if f.Name != "" {
		text += ": " + f.Kind + " " + f.Name
	}
	if f.Cause != "" {
		text += ": " + f.Cause
	}
	return text
}
