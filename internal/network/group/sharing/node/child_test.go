package node

import (
	"testing"

	"github.com/rs/zerolog"
)

func TestOnlyUnexpectedErrorsOfEtcdAreWarnings(t *testing.T) {
	c := &child{reports: make(chan report, 1)}
	for text, want := range map[string]zerolog.Level{"failed to update storage version": zerolog.DebugLevel, "failed to save": zerolog.WarnLevel} {
		c.etcdLogger().Error(text)
		if r := <-c.reports; r.Level != want || r.Text != "etcd: "+text {
			t.Errorf("%q was reported as %s %q", text, r.Level, r.Text)
		}
	}
}
