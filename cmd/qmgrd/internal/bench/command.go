// Package bench is qmgrd bench. It connects package load, which paces and counts, to queue managers, and keeps their other
// applications safe from its messages.
package bench

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/messaging"
	"github.com/qmgrd/qmgrd/internal/client/load"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
)

const (
	// defaultModel makes permanent dynamic queues that several consumers can share.
	defaultModel = "SYSTEM.JMS.TEMPQ.MODEL"

	maxClients  = 500 // producers, and also consumers
	maxBatch    = 10000
	maxSize     = 100 << 20
	maxBuffers  = 1 << 30 // bytes in one batch of every producer and consumer
	maxDuration = 24 * time.Hour
)

// options are the arguments and flags.
type options struct {
	qm, queue, topic        string
	receiveQM, receiveQueue string // blank for those of the sender
	plan                    load.Plan
	consumers               int
	syncpoint               bool // --batch was given
	persistent, force, json bool
	client                  messaging.ClientFlags
}

// Command returns qmgrd bench.
func Command(e *cli.Env) *cobra.Command {
	var o options
	var size, receive string
	duration, wait := 5.0, 30.0
	c := &cobra.Command{Use: "bench QM [QUEUE]", Short: "measure rate and latency, and check that every message arrives",
		Long: "bench sends numbered messages as an application does, gets them, and reports their rate and latency, and those\n" +
			"that were lost, doubled, reordered or altered. Without QUEUE or --topic it uses a queue of its own.\n" +
			"It gets only its own messages, and refuses a destination where they could reach another application.\n" +
			"Ctrl-C ends the sending, and a second one ends the wait for the rest. It exits with 10 if a message is missing\n" +
			"or wrong. See qmgrd help measuring.",
		Example: cli.Examples("qmgrd bench QM1",
			"qmgrd bench QM1 --persistent --size 2k --producers 16 --consumers 16 --batch 50",
			"qmgrd bench QM1 --connect mq1:1414 --channel APP",
			"qmgrd bench SHOP SALES --receive HUB:SALES.IN --count 100000 --rate 500",
			"qmgrd bench SHOP --topic probe --receive @hub"),
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			o.qm, o.queue, o.syncpoint = args[0], cmp.Or(args[1:]...), c.Flags().Changed("batch")
			o.receiveQM, o.receiveQueue, _ = strings.Cut(receive, ":")
			if o.plan.Count > 0 && !c.Flags().Changed("duration") {
				duration = maxDuration.Seconds()
			}
			bytes, err := config.ParseSize(size)
			if err != nil || bytes < load.MinSize || bytes > maxSize {
				return fmt.Errorf("--size %s: use %d bytes to 100M, such as 500 or 2k", size, load.MinSize)
			}
			if !(min(duration, wait) >= 0.001 && max(duration, wait) <= maxDuration.Seconds()) {
				return errors.New("--duration and --wait must be between 1ms and 24h")
			}
			o.plan.Size, o.plan.Duration, o.plan.Wait = int(bytes), seconds(duration), seconds(wait)
			if err := o.check(c); err != nil {
				return err
			}
			data, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			return measure(e, data, &o)
		}}
	f := c.Flags()
	f.StringVar(&o.topic, "topic", "", "publish on this topic `string`, to one subscriber")
	f.StringVar(&receive, "receive", "",
		"get the messages at `QM[:QUEUE]`; QM is on this machine, or a context (default: where they are put, or the RNAME)")
	f.BoolVar(&o.persistent, "persistent", false, "send persistent messages")
	f.StringVar(&size, "size", "1k", "length of a message in `bytes`; k and M are multiples of 1024")
	f.IntVar(&o.plan.Producers, "producers", 1, "put on `N` connections")
	f.IntVar(&o.consumers, "consumers", 1, "get on `N` connections")
	f.IntVar(&o.plan.Batch, "batch", 1, "put and get in units of work of `N` messages; without the flag, puts are outside syncpoint")
	f.Int64Var(&o.plan.Count, "count", 0, "send `N` messages in all")
	f.Float64Var(&o.plan.Rate, "rate", 0, "send `N` messages a second in all (default: as many as possible)")
	cli.DurationVar(f, &duration, "duration", time.Second, "send for this `time`; with --count, the default is 24h")
	cli.DurationVar(f, &wait, "wait", time.Second, "give up after this `time` without an arrival")
	f.BoolVar(&o.force, "force", false, "send although other applications may get the messages")
	f.BoolVar(&o.json, "json", false, "print JSON")
	o.client.AddTo(c)
	return c
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

func (o *options) check(c *cobra.Command) error {
	p, given := o.plan, c.Flags().Changed
	switch {
	case given("topic") && (o.topic == "" || o.queue != "" || o.receiveQueue != ""):
		return errors.New("--topic needs a topic string, and cannot be combined with a queue")
	case strings.ContainsAny(o.topic, "#+"):
		return fmt.Errorf("--topic %s: use a topic string without # and +", o.topic)
	case o.topic != "" && o.consumers != 1:
		return errors.New("--consumers cannot be combined with --topic, which has one subscriber")
	case given("receive") && (o.receiveQM == "" || o.queue+o.topic == ""):
		return errors.New("--receive takes QM or QM:QUEUE, and needs a QUEUE or --topic to send to")
	case min(p.Producers, o.consumers) < 1 || max(p.Producers, o.consumers) > maxClients:
		return fmt.Errorf("--producers and --consumers must be between 1 and %d", maxClients)
	case p.Batch < 1 || p.Batch > maxBatch:
		return fmt.Errorf("--batch %d: use 1 to %d", p.Batch, maxBatch)
	case given("count") && p.Count < 1:
		return fmt.Errorf("--count %d: use a positive number", p.Count)
	case given("rate") && !(p.Rate > 0 && p.Rate < math.Inf(1)):
		return fmt.Errorf("--rate %v: use a positive number", p.Rate)
	case int64(p.Producers+o.consumers)*int64(p.Batch)*int64(p.Size) > maxBuffers:
		return errors.New("a batch for each producer and consumer would need more than 1 GiB; reduce --size or --batch")
	}
	return nil
}

// expiry outlasts any wait of a run, and removes the messages that a killed run leaves.
func (o *options) expiry() time.Duration { return 2*o.plan.Wait + 5*time.Minute }
