package daemon

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// The sources of package unapplied for what REFRESH SECURITY loads.

// keyCheckLifetime is how long a comparison holds if no file seems to have changed.
const keyCheckLifetime = time.Minute

// runningConnAuth is the unapplied.Source of CONNAUTH and its AUTHINFO object.
func (s *security) runningConnAuth(c *unapplied.Catalog) []unapplied.Run {
	name := c.Definition(unapplied.QmgrKey).Get("CONNAUTH")
	key := qmgr.Key{Class: objdef.ClassAuthinfo, Name: name}
	run := unapplied.Run{Key: unapplied.ConnAuth, Found: []string{audit.PendingConnAuth},
		Settings: []unapplied.Setting{{Key: unapplied.QmgrKey, Keyword: "CONNAUTH"}, {Key: key}}}
	var defined *objdef.Def
	var unusable error
	if !objdef.Blank(name) {
		defined = c.Definition(key)
		unusable = access.CheckConnAuthObject(name, defined)
	}
	switch ctl := s.qm.Access(); {
	case unusable != nil && ctl.ConnAuth().Broken != "": // clients are refused already
		return nil
	case unusable != nil:
		run.Obstacle = "after the next start every client will be refused: " + unusable.Error()
	case audit.SameConnAuth(defined, ctl.LoadedAuthInfo()):
		return nil
	}
	return []unapplied.Run{run}
}

// keySettings are the attributes that decide which keys are loaded.
type keySettings struct {
	place, label string
	password     string // in its stored form
}

func keySettingsOf(qmgrDef *objdef.Def) keySettings {
	return keySettings{strings.TrimSpace(qmgrDef.Get("SSLKEYR")), strings.TrimSpace(qmgrDef.Get("CERTLABL")), qmgrDef.Get("KEYRPWD")}
}

// keyCheck caches the comparison of the key repository with the keys in use, because opening a key store is expensive.
type keyCheck struct {
	running invariants.Turn
	latest  atomic.Pointer[keyComparison]
	// failedAtStart has the settings with which the start could load no keys, until a refresh succeeds.
	failedAtStart atomic.Pointer[keySettings]
	// loadedWith has the settings of the start, or of the last refresh that has succeeded.
	loadedWith atomic.Pointer[keySettings]
}

type keyComparison struct {
	inUse *tlsconfig.Keys // a copy
	stamp string          // of the attributes and files
	at    time.Time
	keyDifferences
}

// keyDifferences is how a key repository differs from the keys in use.
type keyDifferences struct {
	certificates, revocationLists bool
	unreadable                    error
}

// runningKeys is the unapplied.Source of the keys, certificates and revocation lists.
func (s *security) runningKeys(c *unapplied.Catalog) []unapplied.Run {
	live, defined := keySettingsOf(s.qm.QmgrDef()), keySettingsOf(c.Definition(unapplied.QmgrKey))
	if c.Redacted {
		defined.password = live.password
	}
	var found keyDifferences
	switch {
	case defined == live:
		found = s.liveKeyDifferences()
	case c.Redacted:
		found.certificates = true
	default:
		found = s.compareKeys(s.keys.Scratch(), defined, labelsOf(c.Definitions(objdef.ClassChannel)))
	}
	run := unapplied.Run{Key: unapplied.Keys}
	for _, keyword := range keyAttributes {
		run.Settings = append(run.Settings, unapplied.Setting{Key: unapplied.QmgrKey, Keyword: keyword})
	}
	if found.unreadable != nil {
		if failed := s.keyCheck.failedAtStart.Load(); failed != nil && *failed == defined { // a restart would change nothing
			return nil
		}
		found.certificates, run.Obstacle = true, "they cannot be read: "+found.unreadable.Error()
	}
	if found.certificates {
		run.Found = append(run.Found, "a change of the keys or certificates is not in effect yet")
	}
	if found.revocationLists {
		run.Found = append(run.Found, "a change of the revocation lists is not in effect yet")
	}
	return []unapplied.Run{run}
}

// liveKeyDifferences returns the previous result while another caller compares, so that a stalled file system delays only one.
func (s *security) liveKeyDifferences() keyDifferences {
	if s.keyCheck.running.TryLock() {
		defer s.keyCheck.running.Unlock()
		s.updateKeyCheck()
	}
	if c := s.keyCheck.latest.Load(); c != nil && c.inUse.SameLoad(s.keys) {
		return c.keyDifferences
	}
	return keyDifferences{}
}

func (s *security) updateKeyCheck() {
	settings, labels := keySettingsOf(s.qm.QmgrDef()), s.channelLabels()
	next := &keyComparison{inUse: s.keys.Scratch(), at: s.clk.Now(),
		stamp: fmt.Sprintln(settings, labels, stampOf(s.keys.Files(settings.place)...))}
	last := s.keyCheck.latest.Load()
	if last != nil && last.stamp == next.stamp && last.inUse.SameLoad(next.inUse) && next.at.Sub(last.at) < keyCheckLifetime {
		return
	}
	next.keyDifferences = s.compareKeys(next.inUse, settings, labels)
	s.keyCheck.latest.Store(next)
}

func (s *security) compareKeys(inUse *tlsconfig.Keys, settings keySettings, channelLabels []string) (found keyDifferences) {
	stored := inUse.Scratch()
	stored.Password = func() string {
		password, _ := auth.RecoverSecret(settings.password) // audit.Warnings reports a hash
		return password
	}
	_, found.unreadable = loadInto(stored, settings, channelLabels)
	if found.unreadable == nil {
		found.certificates, found.revocationLists = inUse.Compare(stored)
	}
	return found
}

// labelsOf returns the CERTLABL of each channel that has one.
func labelsOf(channels []*objdef.Def) (labels []string) {
	for _, channel := range channels {
		if label := strings.TrimSpace(channel.Get("CERTLABL")); label != "" {
			labels = append(labels, label)
		}
	}
	slices.Sort(labels)
	return labels
}
