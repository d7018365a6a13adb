package proxysub_test

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// linkDriver plays the engine for one link.
type linkDriver struct {
	link   proxysub.Link
	sender proxysub.Sender
	needs  proxysub.Needs
	needed map[pubsub.Pattern]bool
	now    time.Time
}

func (d *linkDriver) among(candidates iter.Seq[pubsub.Pattern]) map[pubsub.Pattern]bool {
	set := maps.Clone(d.needed)
	if candidates != nil {
		list := slices.Collect(candidates)
		maps.DeleteFunc(set, func(p pubsub.Pattern, _ bool) bool { return !slices.Contains(list, p) })
	}
	return set
}

func (d *linkDriver) do(t *testing.T, action string) {
	p := pubsub.Pattern{Topic: strings.ReplaceAll(action[1:], "probe", "SYSTEM.MOVE/qmgrd.probe/1")}
	switch {
	case action == "send":
		d.link.Sent(d.link.Due(&d.sender, d.needs, d.now))
	case action == "fail":
		d.link.Due(new(d.sender), d.needs, d.now)
	case action == "resend":
		d.link.Resend()
	case action == "resync":
		d.link.Resync()
	case action == "recovering", action == "recovered":
		d.needs.Complete = action == "recovered"
	case action == "epoch":
		d.needs.Epoch++
	case action == "noted":
		d.link.NoteEpoch(d.needs.Epoch)
	case action == "backlog":
		d.sender.Number(make([]proxysub.Update, proxysub.MaxUnconfirmed), d.now)
	case action == "resume":
		d.sender.Resume()
	case action == "later":
		d.now = d.now.Add(time.Minute)
	case action[0] == '=':
		d.needed[p] = true
		d.needs.Replacements = func() []pubsub.Pattern { return []pubsub.Pattern{p} }
	case action[0] == '+':
		d.needed[p] = true
		d.link.Postpone([]pubsub.Pattern{p})
	case action[0] == '-':
		delete(d.needed, p)
		d.link.Postpone([]pubsub.Pattern{p})
	default:
		t.Fatalf("no action %s", action)
	}
}

func describeUpdate(u proxysub.Update) string {
	words := []string{fmt.Sprintf("+%d-%d", len(u.Add), len(u.Remove))}
	for word, set := range map[string]bool{"ask": u.Ask && u.Asked != 0, "check": u.Check, "last": u.Last, "snapshot": u.Part > 0} {
		if set {
			words = append(words, word)
		}
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

// Each row starts with a new link and a subscription to a, and gives the updates that are due after some actions.
func TestLink(t *testing.T) {
	for _, r := range []struct{ why, actions, want string }{
		{"a new link exchanges snapshots", "", "+1-0 ask last snapshot"},
		{"until they are put", "fail resend", "+1-0 ask last snapshot"},
		{"then nothing is due", "send", ""},
		{"but a check for the receipt", "send later", "+0-0 check"},
		{"which a snapshot replaces", "send later resend", "+1-0 last snapshot"},
		{"the peer's snapshot is needed again", "send resync", "+1-0 ask last snapshot"},
		{"additions precede removals", "send -a +b fail", "+1-0, +0-1"},
		{"changes are sent once", "send -a +b send epoch", "+0-0"},
		{"and remembered", "send -a +b send +a -b", "+1-0, +0-1"},
		{"they can cancel each other", "send +b -b fail epoch", "+0-0"},
		{"a snapshot includes them", "send +b resend send epoch", "+0-0"},
		{"a replacement goes with the removal", "send -a =b", "+1-0, +0-1"},
		{"a backlog holds changes", "send backlog +b", ""},
		{"and keeps them", "send backlog +b send resume", "+1-0"},
		{"and the epoch", "send backlog epoch send resume", "+0-0"},
		{"and snapshots", "send backlog resend", ""},
		{"until the next check", "send backlog resend later", "+0-0 check, +1-0 last snapshot"},
		{"a recovery's snapshot removes nothing", "recovering", "+1-0 ask snapshot"},
		{"nor do its changes", "recovering send -a", ""},
		{"except for probes", "recovering send +probe send -probe", "+0-1"},
		{"its end makes up for that", "recovering send -a recovered", "+0-0 last snapshot"},
		{"an epoch is sent once", "send epoch send", ""},
		{"and not to a peer that has it", "send epoch noted", ""},
	} {
		d := &linkDriver{needed: map[pubsub.Pattern]bool{{Topic: "a"}: true}, now: time.Unix(1000, 0)}
		d.needs = proxysub.Needs{Among: d.among, Replacements: func() []pubsub.Pattern { return nil }, Complete: true}
		for action := range strings.FieldsSeq(r.actions) {
			d.do(t, action)
		}
		var due []string
		for _, u := range d.link.Due(&d.sender, d.needs, d.now).Updates {
			due = append(due, describeUpdate(u))
		}
		if got := strings.Join(due, ", "); got != r.want {
			t.Errorf("%s:\n got %s\nwant %s", r.why, got, r.want)
		}
	}
}
