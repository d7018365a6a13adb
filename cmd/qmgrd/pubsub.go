package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// publish and subscribe, and the sample programs amqspub and amqssub.

func (e *env) publishCmd() *cobra.Command {
	var f messageFlags
	var r remoteFlags
	var retain bool
	c := &cobra.Command{Use: "publish QM TOPIC", Short: "publish each line of standard input to a topic string",
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if err := errors.Join(f.check(c), r.check()); err != nil {
				return err
			}
			if r.on() {
				return e.remotePut(c, &r, args[0], f, target{topic: args[1], retain: retain})
			}
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			cl, err := connect(dir, args[0])
			if err != nil {
				return err
			}
			return e.send(cl.Publish, api.PutRequest{Topic: args[1], Retain: retain, Descriptor: f.describe(c)}, f)
		}}
	c.Flags().BoolVar(&retain, "retain", false, "retain the last line for later subscribers")
	c.Flags().BoolVar(&f.persistent, "persistent", false, "publish persistent messages, or nonpersistent with =false (default: the topic's DEFPSIST)")
	c.Flags().IntVar(&f.priority, "priority", 0, "priority, 0 to 9 (default: DEFPRTY of the topic)")
	c.Flags().IntVar(&f.expiry, "expiry", 0, "expiry time in tenths of a second (default: unlimited)")
	c.Flags().BoolVar(&f.json, "json", false, "print a JSON line with the messageId of each publication")
	f.contentFlags(c)
	r.remote(c)
	return c
}

func (e *env) subscribeCmd() *cobra.Command {
	var f messageFlags
	var r remoteFlags
	var durable bool
	var name, selector string
	c := &cobra.Command{Use: "subscribe QM TOPIC", Short: "print a line for each publication to a topic string",
		Long: "Prints a line for each publication. TOPIC may contain wildcards: + matches one level, # any number.\n" +
			"With --durable the subscription is created or resumed, and remains after the command exits.",
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if err := errors.Join(f.check(c), r.check()); err != nil {
				return err
			}
			if durable && name == "" {
				return errors.New("--durable needs the subscription's --name")
			}
			if r.on() {
				wait := mq.Forever
				if c.Flags().Changed("wait") {
					wait = time.Duration(f.wait * float64(time.Second))
				}
				return e.remoteSubscribe(&r, args[0], mq.SubOptions{Topic: args[1], Name: name, Durable: durable, Selector: selector}, f, wait)
			}
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			request := api.SubscribeRequest{Topic: args[1], Name: name, Selector: selector, Durable: durable, Count: f.count}
			if c.Flags().Changed("wait") {
				request.WaitMillis = new(int64(f.wait * 1000))
			}
			cl, err := connect(dir, args[0])
			if err != nil {
				return err
			}
			n, err := cl.Subscribe(e.ctx, request, func(line []byte, m *api.Message) error { return e.printMessage(line, m, f) })
			if err != nil {
				return err
			}
			if n < f.count {
				return withCode(exitRefused, fmt.Errorf("%d of %d publications received on %s", n, f.count, args[1]))
			}
			return nil
		}}
	c.Flags().BoolVar(&durable, "durable", false, "create or resume a durable subscription")
	c.Flags().StringVar(&name, "name", "", "subscription name")
	c.Flags().StringVar(&selector, "selector", "", "only publications that match this SQL `condition`")
	c.Flags().IntVar(&f.count, "count", 0, "stop after `N` publications")
	c.Flags().Float64Var(&f.wait, "wait", 0, "stop after this many `seconds` without a publication (default: never)")
	c.Flags().BoolVar(&f.json, "json", false, "print descriptor, properties and body as JSON, one publication per line")
	c.Flags().BoolVar(&f.file, "file", false, "print bodies unchanged, without adding newlines")
	f.rawFlag(c)
	r.remote(c)
	return c
}

// subscriberWait is how long amqssub waits for another publication, in seconds.
const subscriberWait = 30

// amqspub publishes lines until an empty one or the end of input.
func (e *env) amqspub(args []string) error {
	cl, topic, err := e.sample("amqspub", args)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.stdout, "target topic is %s\n", topic)
	in := *e
	in.stdin = untilBlank(e.stdin)
	if err := in.send(cl.Publish, api.PutRequest{Topic: topic, Appl: "amqspub"}, messageFlags{}); err != nil {
		return sampleError(err)
	}
	fmt.Fprintln(e.stdout, "amqspub end\nSample AMQSPUBA end")
	return nil
}

// amqssub prints publications until none has come for subscriberWait seconds.
func (e *env) amqssub(args []string) error {
	cl, topic, err := e.sample("amqssub", args)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.stdout, "waiting %d seconds for each publication to %s\n", subscriberWait, topic)
	request := api.SubscribeRequest{Topic: topic, Appl: "amqssub", WaitMillis: new(int64(subscriberWait * 1000))}
	_, err = cl.Subscribe(e.ctx, request, e.sampleReceiver())
	if err != nil {
		return sampleError(err)
	}
	fmt.Fprintf(e.stdout, "no more publications\namqssub end\nSample AMQSSUBA end\n")
	return nil
}
