package ports

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// Bound is a listener as qmgrd status --json shows it.
type Bound struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Listeners implements hosted.ListenerHost. A port is bound at once, so that a port in use is known at START LISTENER;
// connections are taken only after open was called, when the start-up scripts have run.
type Listeners struct {
	group *obs.Group
	log   *zerolog.Logger
	act   *Activation
	gate  chan struct{}
	once  sync.Once
	serve func(ctx context.Context, name string, l net.Listener) error // set by open

	mu     invariants.Mutex
	all    map[string]net.Listener
	failed map[string]string // why a listener's last start failed, so that retries do not fill the log
	closed bool              // closeAll was here: the queue manager ends

	announced bool // the queue manager is ready
}

func NewListeners(g *obs.Group, log *zerolog.Logger, act *Activation) *Listeners {
	return &Listeners{group: g, log: log, act: act, gate: make(chan struct{}), all: map[string]net.Listener{},
		failed: map[string]string{}}
}

// Open lets connections in, to be served by fn.
func (h *Listeners) Open(fn func(ctx context.Context, name string, l net.Listener) error) {
	h.once.Do(func() {
		h.serve = fn
		close(h.gate)
	})
}

// Start binds addr.
func (h *Listeners) Start(name, addr string, backlog int) (string, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l, ok := h.all[name]; ok {
		return l.Addr().String(), fmt.Errorf("listener %s is already listening on %s", name, l.Addr())
	}
	return h.listen(name, addr, backlog)
}

// Move binds addr for a running listener, and then closes its old port.
func (h *Listeners) Move(name, addr string, backlog int) (string, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	old, ok := h.all[name]
	if !ok {
		return "", fmt.Errorf("listener %s is not listening", name)
	}
	bound, err := h.listen(name, addr, backlog)
	if err == nil {
		h.log.Info().Str("listener", name).Msgf("listener %s has left %s", name, old.Addr())
		_ = old.Close() // fails only if it is closed already
	}
	return bound, err
}

// listen binds addr, and makes it the port of a listener. The caller holds h.mu.
func (h *Listeners) listen(name, addr string, backlog int) (string, error) {
	l, err := h.act.Listen(addr, backlog)
	if err != nil {
		if h.failed[name] != err.Error() {
			h.log.Error().Str(obs.FieldAMQ, "AMQ9218E").Str("listener", name).Str("address", addr).Err(err).
				Msgf("listener %s cannot bind %s", name, addr)
		}
		h.failed[name] = err.Error()
		return "", err
	}
	boundSegments(l)
	h.all[name] = l
	delete(h.failed, name)
	bound := l.Addr().String()
	if h.announced {
		h.logListening(name, bound)
	}
	h.group.Go("listener "+name, func(ctx context.Context) error { return h.accept(ctx, name, l) })
	return bound, nil
}

// Announce logs the listeners that were bound during the start. They serve clients only now.
// The first entry also speaks for those of the aliases that are not running.
func (h *Listeners) Announce(aliases []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.announced = true
	aliases = slices.DeleteFunc(slices.Clone(aliases), func(name string) bool { return h.all[name] != nil })
	for _, name := range slices.Sorted(maps.Keys(h.all)) {
		h.logListening(name, h.all[name].Addr().String(), aliases...)
		aliases = nil
	}
}

// FieldMQText is the log field with IBM MQ's wording of an entry. Test fixtures wait for that text, so it is an interface.
const FieldMQText = "mqtext"

func (h *Listeners) logListening(name, address string, aliases ...string) {
	var texts []string
	for _, known := range append([]string{name}, aliases...) {
		texts = append(texts, fmt.Sprintf("AMQ5026I: The listener '%s' has started. ProcessId(%d).", known, os.Getpid()))
	}
	h.log.Info().Str(obs.FieldAMQ, "AMQ5026I").Str("listener", name).Str("address", address).Str(FieldMQText, strings.Join(texts, " ")).
		Msgf("listener %s is listening on %s", name, address)
}

// accept serves what comes in, once the gate is open.
func (h *Listeners) accept(ctx context.Context, name string, l net.Listener) error {
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	select {
	case <-h.gate:
	case <-ctx.Done():
		return nil
	}
	return h.serve(ctx, name, l)
}

// Stop closes the port.
func (h *Listeners) Stop(name string) error {
	h.mu.Lock()
	l, ok := h.all[name]
	delete(h.all, name)
	closed := h.closed
	h.mu.Unlock()
	switch {
	case ok:
	case closed:
		return nil // a start that failed closes the ports first
	default:
		return fmt.Errorf("listener %s is not listening", name)
	}
	h.log.Info().Str(obs.FieldAMQ, "AMQ5027I").Str("listener", name).Msgf("listener %s ended", name)
	return l.Close()
}

// Bound lists what is bound, by name.
func (h *Listeners) Bound() []Bound {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := make([]Bound, 0, len(h.all))
	for n, l := range h.all {
		out = append(out, Bound{n, l.Addr().String()})
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Name < out[j].Name })
	return out
}

// CloseAll closes every port; the loops end with it.
func (h *Listeners) CloseAll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	for n, l := range h.all {
		l.Close()
		delete(h.all, n)
	}
}

// ForgetFailure forgets why a listener could not start.
func (h *Listeners) ForgetFailure(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.failed, name)
}
