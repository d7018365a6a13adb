package readiness

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// script is a start-up script that has been read.
type script struct {
	version   fileVersion
	lenient   bool
	automatic bool
	set       settings
}

type fileVersion struct {
	size     int64
	modified time.Time
	mode     os.FileMode
}

// settings are the attributes that the local scripts set. They count instead of the serving instance's values, because each site
// may have its own ports and paths.
type settings map[setting]string

type setting struct{ object, name, attribute string }

var checkedAttributes = []string{"SSLKEYR", "CERTLABL", "KEYRPWD", "PORT", "IPADDR", "LOCLADDR", "STARTCMD"}

// checkScript adds the script's settings to set.
func (c *Checker) checkScript(ctx context.Context, name string, needs Needs, set settings) error {
	info, err := os.Stat(name)
	if err != nil {
		return fmt.Errorf("start-up script: %w", err)
	}
	if !info.Mode().IsRegular() { // a pipe can be read only once
		return nil
	}
	if version := (fileVersion{info.Size(), info.ModTime(), info.Mode()}); c.scripts[name].version != version {
		s := script{version, needs.Lenient, slices.Contains(needs.Automatic, name), settings{}}
		if err := s.read(ctx, name, needs.Values, c.InGroup); err != nil {
			return err
		}
		if c.scripts == nil {
			c.scripts = map[string]script{}
		}
		c.scripts[name] = s
	}
	maps.Copy(set, c.scripts[name].set)
	return nil
}

func (s script) read(ctx context.Context, name string, values map[string]string, inGroup func() bool) error {
	f, err := os.Open(name)
	if err != nil {
		return fmt.Errorf("start-up script: %w", err)
	}
	defer f.Close()
	text := load.Expand(name, f, values, func(error) {}) // a missing source is a syntax error too
	if _, err := mqsc.Run(ctx, text, io.Discard, s, mqsc.RunOptions{Each: s, InGroup: inGroup}); err != nil {
		return fmt.Errorf("start-up script %s: %w", name, err)
	}
	return nil
}

// Submit implements mqsc.Executor. It only notes the settings.
func (s script) Submit(_ context.Context, c *attr.Command) mqsc.Pending {
	for _, p := range c.Params {
		if (c.Verb == "DEFINE" || c.Verb == "ALTER") && slices.Contains(checkedAttributes, p.Key) {
			s.set[setting{c.Object, c.Name, p.Key}] = p.Val
		}
	}
	return noted{}
}

type noted struct{}

func (noted) Wait(context.Context) *attr.Reply { return &attr.Reply{} }

// Command ends the run at a syntax error. It does not quote the command, which may have a password.
func (s script) Command(src *mqsc.Source, _ *attr.Reply, syntax *mqsc.SyntaxError) error {
	if syntax == nil || s.lenient || s.automatic && src.CheckForm() != nil {
		return nil
	}
	return fmt.Errorf("line %d has a syntax error, which runmqsc -v explains", syntax.Line)
}

func (s settings) value(object, name, attribute, otherwise string) string {
	if value, ok := s[setting{object, name, attribute}]; ok {
		return strings.TrimSpace(value)
	}
	return otherwise
}

func (s settings) address(l Listener) string {
	host := s.value(l.Object, l.Name, "IPADDR", s.value(l.Object, l.Name, "LOCLADDR", l.Host))
	if host == "*" {
		host = ""
	}
	return net.JoinHostPort(host, s.value(l.Object, l.Name, "PORT", l.Port))
}

func (s settings) keys(k Keys) Keys {
	if place, ok := s[setting{"QMGR", "", "SSLKEYR"}]; ok {
		k.Place, k.InHome = strings.TrimSpace(place), false
	}
	k.Label, k.ScriptPassword = s.value("QMGR", "", "CERTLABL", k.Label), s[setting{"QMGR", "", "KEYRPWD"}]
	k.Channels = slices.Clone(k.Channels)
	for i, channel := range k.Channels {
		k.Channels[i].Value = s.value("CHANNEL", channel.Name, "CERTLABL", channel.Value)
	}
	return k
}
