package cluster

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// AutoCluster is the AutoCluster stanza of qm.ini.
type AutoCluster struct {
	Uniform         bool // Type=Uniform; without it the other fields have no effect
	Name            string
	Repositories    [2]struct{ Name, ConnName string }
	BalanceInterval time.Duration // 0 means the default
	Err             error         // a value that could not be read
}

// Validate checks that the stanza is valid and complete.
func (a *AutoCluster) Validate() error {
	if a.Err != nil {
		return a.Err
	}
	if a.Uniform && a.Name == "" {
		return errors.New("a uniform cluster needs ClusterName")
	}
	for i, r := range a.Repositories {
		if a.Uniform && (r.Name == "") != (r.ConnName == "") {
			return fmt.Errorf("give both Repository%dName and Repository%[1]dConname, or neither", i+1)
		}
	}
	return nil
}

// AmendStatus adds the uniform cluster to DISPLAY QMSTATUS.
func (s *Service) AmendStatus(_ *executor.Request, row map[string]string) {
	if s.opt.Auto.Uniform {
		row["AUTOCLUS"], row["UNICLUS"] = "UNIFORM", s.opt.Auto.Name
	}
}

// becomeAutoRepository sets REPOS if the stanza names this queue manager.
func (s *Service) becomeAutoRepository() {
	auto, present := s.opt.Auto, s.repositoryFor()
	named := auto.Repositories[0].Name == s.qm.Name() || auto.Repositories[1].Name == s.qm.Name()
	switch {
	case !auto.Uniform || !named || slices.Contains(present, auto.Name):
	case len(present) > 0:
		s.warn("AutoCluster names this queue manager as a full repository, but it is one for %s; list both clusters in REPOSNL", present[0])
	default:
		if err := s.execute("ALTER QMGR REPOS(" + mqsc.QuoteString(auto.Name) + ")"); err != nil {
			s.warn("AutoCluster: %v", err)
		}
	}
}

// defineAutoSenders defines a cluster-sender to each repository of the stanza, modelled on the local cluster-receiver.
func (s *Service) defineAutoSenders() {
	auto := s.opt.Auto
	receivers := s.view.Load().receivers(auto.Name)
	if !auto.Uniform || len(receivers) == 0 {
		return
	}
	attrs := channelRecord.decode(receivers[0].Value)
	for _, r := range auto.Repositories {
		name, ok := replaceName(receivers[0].Name(), s.qm.Name(), r.Name)
		switch {
		case r.Name == "":
		case !ok:
			s.warn("AutoCluster cannot name the cluster-senders: put +QMNAME+ in the name of cluster-receiver %s", receivers[0].Name())
		case r.Name != s.qm.Name() && s.definition(objdef.ClassChannel, name) == nil:
			err := s.execute(fmt.Sprintf("DEFINE CHANNEL(%s) CHLTYPE(CLUSSDR) CLUSTER(%s) CONNAME(%s) SSLCIPH(%s) SSLPEER(%s) SHORTTMR(%s) SHORTRTY(%s)",
				mqsc.QuoteString(name), mqsc.QuoteString(auto.Name), mqsc.QuoteString(r.ConnName),
				mqsc.QuoteString(attrs["SSLCIPH"]), mqsc.QuoteString(attrs["SSLPEER"]), attrs["SHORTTMR"], attrs["SHORTRTY"]))
			if err != nil {
				s.warn("AutoCluster cannot define cluster-sender %s: %v", name, err)
			}
		}
	}
}

// replaceName replaces the last occurrence of a queue manager's name in a channel name, preferring a whole word.
func replaceName(channel, own, other string) (string, bool) {
	for _, pattern := range []string{`^(.*[._/%%]|)%s([._/%%].*|)$`, `^(.*)%s(.*)$`} {
		if m := regexp.MustCompile(fmt.Sprintf(pattern, regexp.QuoteMeta(own))).FindStringSubmatch(channel); m != nil {
			return m[1] + other + m[2], true
		}
	}
	return "", false
}
