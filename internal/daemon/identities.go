package daemon

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/directory"
	"github.com/qmgrd/qmgrd/internal/auth/token"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// identities implements access.IdentityHost.
type identities struct {
	s         *security
	tokens    atomic.Pointer[token.Verifier]
	directory atomic.Pointer[directory.Directory]
}

func (p *process) loopbackOnly() bool { return p.confined() || os.Getenv("QMGRD_LOOPBACK_ONLY") != "" }

func (h *identities) Directory(authInfo *objdef.Def) (auth.UserDirectory, error) {
	config, err := directory.ParseConfig(authInfo.Get)
	if err != nil {
		return nil, fmt.Errorf("AUTHINFO(%s): %w", authInfo.Name, err)
	}
	dir := directory.New(config, directory.Options{Clock: h.s.clk, Log: h.s.log, TLS: h.s.keys.Directory, Go: h.background,
		TrustAdvice: h.s.keys.TrustAdvice, LoopbackOnly: h.s.loopbackOnly(), Previous: h.directory.Load()})
	h.directory.Store(dir)
	h.background(dir.Watch)
	return dir, nil
}

// background runs a lookup once the keys that it may need are loaded.
func (h *identities) background(lookUp func(context.Context)) {
	h.s.group.Go("directory", func(ctx context.Context) error {
		select {
		case <-h.s.keysRead:
			lookUp(ctx)
		case <-ctx.Done():
		}
		return nil
	})
}

func (h *identities) Tokens() auth.TokenVerifier {
	s := h.s
	cfg, err := config.Read(s.dir, s.opt.containerConfig()...)
	if err != nil {
		s.warn(fmt.Sprintf("tokens are refused, because the JWKS stanzas cannot be read: %v", err))
		return nil
	}
	for _, f := range issuerFindings(cfg.Issuers) {
		s.warn(f.Text)
	}
	verifier := token.New(cfg.Issuers, h.tokens.Load(), token.Options{Clock: s.clk, Log: s.log, LoopbackOnly: s.loopbackOnly(),
		TLS: func() (*tls.Config, error) { return s.keys.Issuer(cfg.HTTPSKeyStore) }})
	h.tokens.Store(verifier)
	return verifier
}
