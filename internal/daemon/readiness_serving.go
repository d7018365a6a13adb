package daemon

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
)

// How the active instance tells the waiting ones what the queue manager uses on its machine.

// keepDescribing stops at the beginning of a stop, so that the last description still applies to the choice of a successor.
func (d *daemon) keepDescribing(ctx context.Context) error {
	for {
		serving := d.describeServing()
		switch {
		case d.life.State().Leaving():
			return nil
		case d.ha != nil:
			d.ha.instance.Load().SetReadiness(readiness.Report{Serving: serving})
		default:
			d.multi.writeServing(serving)
		}
		select {
		case <-d.clk.After(readiness.Interval):
		case <-ctx.Done():
			return nil
		}
	}
}

func (d *daemon) describeServing() *readiness.Serving {
	channels := d.serving.list(d.qm)
	s := readiness.Serving{Host: standby.Host(), Keys: d.security.describeKeys(channels), SecretUsers: len(d.security.secretUsers.previous()) > 0,
		DiskFull: d.ha != nil && d.ha.instance.Load().DiskFull()}
	if d.httpAddr != "" {
		s.Held = append(s.Held, readiness.PortOf(d.httpAddr))
	}
	bound := d.listeners.Bound()
	for _, b := range bound {
		s.Held = append(s.Held, readiness.PortOf(b.Address))
	}
	for _, def := range d.definitions(qmgr.ClassListener) {
		if def.Get("CONTROL") != "MANUAL" && slices.ContainsFunc(bound, func(b ports.Bound) bool { return b.Name == def.Name }) {
			s.Listeners = append(s.Listeners, readiness.Listener{Object: "LISTENER", Name: def.Name, Host: strings.TrimSpace(def.Get("IPADDR")),
				Port: strconv.FormatInt(listenerPort(def), 10)})
		}
	}
	for _, def := range channels {
		if d.channelListens(def.Name) {
			s.Held = append(s.Held, def.Get("PORT"))
			s.Listeners = append(s.Listeners, readiness.Listener{Object: "CHANNEL", Name: def.Name, Host: strings.TrimSpace(def.Get("LOCLADDR")),
				Port: def.Get("PORT")})
		}
	}
	for _, def := range d.definitions(qmgr.ClassService) {
		program := strings.TrimSpace(def.Get("STARTCMD"))
		if def.Get("CONTROL") == "MANUAL" || !filepath.IsAbs(program) {
			continue
		}
		if _, err := os.Stat(program); err == nil {
			s.Services = append(s.Services, readiness.Named{Name: def.Name, Value: program})
		}
	}
	return s.Shortened()
}

func (s *security) describeKeys(channels []*objdef.Def) readiness.Keys {
	k := readiness.Keys{Password: s.qm.QmgrDef().Get("KEYRPWD"), Loaded: s.keys.Trusts(), Certificate: s.keys.Loaded()}
	k.Place, k.Label = s.qm.KeyRepository()
	if relative, err := filepath.Rel(s.dir, k.Place); err == nil && k.Place == catalog.KeyRepository(s.dir) {
		k.Place, k.InHome = relative, true
	}
	seen := map[string]bool{"": true}
	for _, def := range channels {
		label := strings.TrimSpace(def.Get("CERTLABL"))
		if !seen[label] && k.Certificate && !objdef.Blank(def.Get("SSLCIPH")) && def.Get("CHLTYPE") != "CLNTCONN" && !s.keys.Lacks(label) {
			seen[label] = true
			k.Channels = append(k.Channels, readiness.Named{Name: def.Name, Value: label})
		}
	}
	return k
}

// servingFile is in the shared directory of a multi-instance queue manager. It is as private as the store, because it has KEYRPWD.
const servingFile = "standby.needs"

type servingRecord struct {
	Token   string             `json:"token"` // of the active instance that wrote it
	Serving *readiness.Serving `json:"serving"`
}

// writeServing writes the file if its content has changed. After a failure, the next call tries again.
func (m *multiInstance) writeServing(serving *readiness.Serving) {
	text, _ := json.Marshal(serving) // plain data cannot fail
	if bytes.Equal(text, m.described) {
		return
	}
	active, _ := standby.Instances(m.dir)
	if active == nil {
		return
	}
	f, err := vfs.Shared(m.active).OpenFile(filepath.Join(m.dir, servingFile), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err == nil {
		err = errors.Join(json.NewEncoder(io.NewOffsetWriter(f, 0)).Encode(servingRecord{active.Token, serving}), f.Close())
	}
	if err == nil {
		m.described = text
		return
	}
	m.warnOnce.Do(func() {
		m.log.Warn().Err(err).Msg("the standby instance cannot check its keys, listeners and services")
	})
}

// readServing returns nil unless the active instance has described itself. While the file is being written, it returns the last result.
func (m *multiInstance) readServing(active standby.Instance) *readiness.Serving {
	var record servingRecord
	text, err := os.ReadFile(filepath.Join(m.dir, servingFile))
	if cmp.Or(err, json.Unmarshal(text, &record)) == nil {
		m.heard = record
	}
	if m.heard.Token != active.Token {
		return nil
	}
	return m.heard.Serving
}
