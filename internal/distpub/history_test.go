package distpub_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mover"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/testtier"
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
	case k < 3 && !h.orderly:
		s.restore(h.backups[s.name])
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

func (h *history) publish(s *site) {
	topic, text := fmt.Sprintf("N/%s/%d", s.name, h.random.IntN(3)), fmt.Sprintf("%04d", len(h.origins))
	if h.random.IntN(5) == 0 && !h.skewed {
		topic = sharedTopic
	}
	persistence := h.random.Int32N(2)
	text += []string{"n", "p"}[persistence]
	err := s.tryRetain(s.conn, topic, text, persistence, mqi.MQPMO_NO_SYNCPOINT)
	if h.origins[text] = s.name; mover.Reason(err) != mqi.MQRC_PUBLICATION_FAILURE { // a transmission queue is full
		must(h, err)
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
				if strings.HasSuffix(newest, "n") && h.sites[h.origins[newest]].retained(topic) == "" && s.retained(topic) == "" {
					continue // after a crash, an origin passes on only the version of a nonpersistent publication of its own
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

func (s *site) subscribesTo(topic string) bool {
	return len(s.m.Topics().Match(nil, topic)) > len(s.m.Subscriptions().InterestedPeers(topic))
}
