package main

// \tree shows a branch of the topic tree as qmgrd topics does, and draws a small one. Both come from the routes that the web console uses.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// maxDrawn is the most topics of a branch that is also drawn.
const maxDrawn = 40

type topicUsage struct {
	Topic    string
	Children int
	KeptBy   []string
	Removal  string
}

type topicLevel struct {
	Self     topicUsage
	Children []topicUsage
}

var errNoTopic = errors.New("the topic has been removed")

// topicLevel fetches a topic and its first children. A nil topic is the root.
func (d *door) topicLevel(ctx context.Context, topic *string) (level topicLevel, err error) {
	query := url.Values{"limit": {strconv.Itoa(maxDrawn)}}
	if topic != nil {
		query.Set("topic", *topic)
	}
	resp, err := d.client.Do(ctx, adminsock.Request{Method: http.MethodGet, Path: "/qmgrd/topics", Query: query})
	if err != nil {
		return level, d.unanswered(ctx, err)
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
		err = adminsock.Decode(resp.Body, &level)
		return level, err
	case http.StatusNotFound:
		return level, errNoTopic
	}
	return level, refusal(resp)
}

// tree shows the branch at a topic string, which may be quoted and may end in /#. Without one it shows the whole tree.
func (s *session) tree(ctx context.Context, arg string) error {
	d, err := s.direct("tree")
	if err != nil {
		return fmt.Errorf("%w; or use DISPLAY TPSTATUS", err)
	}
	if inner, quoted := strings.CutPrefix(arg, "'"); quoted { // Tab leaves the quote open after a topic that has children
		arg = strings.NewReplacer("''", "'", "'", "").Replace(inner)
	}
	var topic *string
	query := url.Values{"text": {"yes"}, "limit": {"20"}, "columns": {strconv.Itoa(s.width())}}
	if arg != "" && arg != "#" {
		arg = strings.TrimSuffix(arg, "/#")
		topic = &arg
		query.Set("topic", arg)
	}
	ctx, stop := interrupt.NotifyContext(ctx, os.Interrupt)
	defer stop()
	var view struct {
		Text   string
		Topics int
	}
	if err := d.fetch(ctx, adminsock.Request{Method: http.MethodGet, Path: "/qmgrd/branches", Query: query}, &view); err != nil {
		return fmt.Errorf(`\tree %s: %w`, arg, err)
	}
	fmt.Fprint(s.out, view.Text)
	if view.Topics > maxDrawn {
		return nil
	}
	level, err := d.topicLevel(ctx, topic)
	if err == nil {
		fmt.Fprintln(s.out)
		drawing := treeDrawing{door: d, out: s.out, columns: s.width()}
		drawing.line("", "", cmp.Or(arg, "(root)"), level.Self)
		err = drawing.children(ctx, level, "")
	}
	if err != nil {
		return fmt.Errorf(`\tree %s: cannot draw the branch: %w`, arg, err)
	}
	return nil
}

type treeDrawing struct {
	door    *door
	out     io.Writer
	drawn   int
	columns int
}

func (t *treeDrawing) line(branch, below, name string, u topicUsage) {
	t.drawn++
	note := ""
	if len(u.KeptBy) > 0 {
		note = "kept by " + strings.Join(u.KeptBy, ", ")
	} else if u.Removal != "" {
		note = "unused, " + u.Removal
	}
	if u.Children > 0 {
		below += "│"
	}
	fmt.Fprint(t.out, textwrap.Text(branch, below+"   ", cellText(name+"  "+note), t.columns))
}

func (t *treeDrawing) children(ctx context.Context, level topicLevel, indent string) error {
	left := level.Self.Children
	for _, child := range level.Children {
		if t.drawn >= maxDrawn { // the branch has grown meanwhile
			break
		}
		branch, below := "├─ ", "│  "
		if left--; left == 0 {
			branch, below = "└─ ", "   "
		}
		t.line(indent+branch, indent+below, cmp.Or(child.Topic[strings.LastIndexByte(child.Topic, '/')+1:], "''"), child)
		if child.Children == 0 {
			continue
		}
		next, err := t.door.topicLevel(ctx, &child.Topic)
		if err == nil {
			err = t.children(ctx, next, indent+below)
		}
		if err != nil && !errors.Is(err, errNoTopic) { // it may have been removed meanwhile
			return err
		}
	}
	if left > 0 {
		fmt.Fprintf(t.out, "%s└─ (%d more)\n", indent, left)
	}
	return nil
}
