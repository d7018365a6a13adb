package distpub_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
)

// history disturbs a simulation. Each queue manager publishes to topics of its own, and all publish to sharedTopic.
type history struct {
	*simulation
	orderly bool // messages are neither reordered nor repeated, and nothing is restored
	skewed  bool // the clocks differ, so sharedTopic is not used
	backups map[string]store.Store
	topics  []string
	origins map[string]string // by the text of each publication; the texts rise
	subs    int
	texts   map[record.Mark]string
	crashes map[string]string // by queue manager, the text of the first publication after its last crash or restore
}

const sharedTopic = "N/shared"

func TestRetainedPublicationsConvergeInSeededHistories(t *testing.T) {
	testtier.Long(t)
	checked := 0
	for seed := range testtier.Rounds(16, 1000) {
		shape, variant := topologies[seed%len(topologies)], seed/len(topologies)%4
		t.Run(fmt.Sprint(shape.name, "/", seed), func(t *testing.T) {
			simulate(t, shape, uint64(seed), func(w *simulation) {
				h := &history{simulation: w, orderly: variant == 0, skewed: variant == 1, backups: map[string]store.Store{}, origins: map[string]string{}}
				h.begin()
				for range 200 {
					h.disturb(w.sites[simulatedNames[w.random.IntN(len(simulatedNames))]])
				}
				checked += h.verify()
			})
		})
	}
	if t.Logf("%d remote copies checked", checked); checked == 0 {
		t.Error("no history had a remote subscriber")
	}
}

func (h *history) begin() {
	h.crashes, h.texts = map[string]string{}, map[record.Mark]string{}
	for _, name := range simulatedNames {
		s := h.sites[name]
		for _, other := range simulatedNames {
			s.mqsc(fmt.Sprintf("ALTER QLOCAL(%s) MAXDEPTH(%d)", other, 6+h.random.IntN(6)))
		}
		for i := range 3 {
			h.topics = append(h.topics, fmt.Sprintf("N/%s/%d", name, i))
		}
		if h.skewed {
			s.skew.Store(h.random.Int64N(int64(time.Hour)))
		} else {
			s.subscribe("SHARED", sharedTopic)
		}
	}
	h.topics = append(h.topics, sharedTopic)
	h.settle()
	for name, s := range h.sites {
		h.backups[name] = s.backUp()
	}
}

func (h *history) disturb(s *site) {
	switch k := h.random.IntN(100); {
	case k < 2:
		s.crash()
		h.crashes[s.name] = h.nextText()
	case k < 3 && !h.orderly:
		s.restore(h.backups[s.name])
		h.crashes[s.name] = h.nextText()
	case k < 5:
		h.backups[s.name] = s.backUp()
	case k < 6:
		s.mqsc(refresh)
	case k < 9:
		h.subscribe(s)
	case k < 35:
		h.publish(s)
	case k < 45:
		h.pass(time.Duration(h.random.IntN(2000)) * time.Millisecond)
	case k < 70:
		for _, to := range simulatedNames {
			h.transmit(s.name, to, h.random.IntN(5))
		}
	default:
		h.deliverSome()
	}
}

func (h *history) subscribe(s *site) {
	h.subs++
	pattern := []string{"N/#", "N/+/1", "N/" + simulatedNames[h.random.IntN(4)] + "/#"}[h.random.IntN(3)]
	s.subscribe(fmt.Sprint("S", h.subs), pattern)
}

func (h *history) nextText() string { return fmt.Sprintf("%04d", len(h.origins)) }

func (h *history) publish(s *site) {
	topic, text := fmt.Sprintf("N/%s/%d", s.name, h.random.IntN(3)), h.nextText()
	if h.random.IntN(5) == 0 && !h.skewed {
		topic = sharedTopic
	}
	persistence := h.random.Int32N(2)
	text += []string{"n", "p"}[persistence]
	err := s.tryRetain(s.conn, topic, text, persistence, mqi.MQPMO_NO_SYNCPOINT)
	if h.origins[text] = s.name; mover.Reason(err) != mqi.MQRC_PUBLICATION_FAILURE { // a transmission queue is full
		must(h, err)
		h.texts[s.markOn(topic)] = text
	}
}

func (h *history) deliverSome() {
	for n := h.random.IntN(8); n > 0 && len(h.transit) > 0; n-- {
		i := 0
		if !h.orderly {
			i = h.random.IntN(len(h.transit))
		}
		m := h.transit[i]
		if h.orderly || h.random.IntN(6) > 0 {
			h.transit = slices.Delete(h.transit, i, i+1)
		}
		h.deliver(m)
	}
}

// verify returns how many remote copies it has checked. A crash or a restore can take a publication from its origin before it
// was sent. Without a command, therefore, subscribers need only have what the origin still has. A refresh spreads the rest.
func (h *history) verify() (checked int) {
	h.settle()
	for _, refreshed := range []bool{false, true} {
		for _, topic := range h.topics {
			newest := ""
			for name, s := range h.sites {
				if text := s.retained(topic); refreshed || h.origins[text] == name {
					newest = max(newest, text)
				}
			}
			for name, s := range h.sites {
				if newest == "" || h.origins[newest] == name || !s.subscribesTo(topic) {
					continue
				}
				if s.retained(topic) == "" && (h.knowsLostSuccessor(s, topic, newest) || h.stopsAtOrigin(topic, newest, name)) {
					continue
				}
				if checked++; s.retained(topic) < newest {
					h.Fatalf("%s retains %q on %s, want %q from %s (refreshed: %v)", name, s.retained(topic), topic, newest, h.origins[newest], refreshed)
				}
			}
		}
		if !refreshed {
			for _, name := range simulatedNames {
				h.sites[name].mqsc(refresh)
			}
			h.settle()
		}
	}
	return checked
}

// markOn returns the zero Mark if the topic has no record.
func (s *site) markOn(topic string) record.Mark {
	held, _, err := s.m.Subscriptions().Retained().Held(topic)
	must(s.sim, err)
	if held == nil {
		return record.Mark{}
	}
	return held.Mark
}

// lostAtOrigin reports whether a publication is nonpersistent, and its origin has crashed or was restored since.
func (h *history) lostAtOrigin(text string) bool {
	return strings.HasSuffix(text, "n") && text < h.crashes[h.origins[text]]
}

// knowsLostSuccessor reports whether s has the version of a later publication that is lost. It must not return to the replaced one.
func (h *history) knowsLostSuccessor(s *site, topic, text string) bool {
	known := h.texts[s.markOn(topic)]
	return known > text && h.lostAtOrigin(known)
}

// stopsAtOrigin reports whether a nonpersistent publication could reach a subscriber only through its origin, which has crashed since.
// The origin refuses it, because it may have replaced it without a stored trace: see TestReplacedPublicationDoesNotReturn.
func (h *history) stopsAtOrigin(topic, text, subscriber string) bool {
	origin := h.origins[text]
	if !h.lostAtOrigin(text) || h.sites[origin].retained(topic) != "" {
		return false
	}
	reached := []string{subscriber}
	for i := 0; i < len(reached); i++ {
		for _, name := range simulatedNames {
			if name != origin && h.adjacent(reached[i], name) && !slices.Contains(reached, name) {
				reached = append(reached, name)
			}
		}
	}
	return !slices.ContainsFunc(reached, func(name string) bool { return h.sites[name].retained(topic) == text })
}

// adjacent reports whether publications travel directly between two queue managers.
func (t topology) adjacent(a, b string) bool {
	if slices.Contains(t.members, a) && slices.Contains(t.members, b) {
		return t.hosts == nil || slices.Contains(t.hosts, a) || slices.Contains(t.hosts, b)
	}
	return t.parents[a] == b || t.parents[b] == a
}

func (s *site) subscribesTo(topic string) bool {
	return len(s.m.Topics().Match(nil, topic)) > len(s.m.Subscriptions().InterestedPeers(topic))
}
