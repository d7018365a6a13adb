package main

// newTopics publishes once to each topic, and one subscriber receives all.
func (t *trial) newTopics() error {
	p, err := t.startRetainer(false)
	if err != nil {
		return err
	}
	publisher, err := t.connect(p)
	if err != nil {
		return err
	}
	subscriber, err := t.connect(p)
	if err != nil {
		return err
	}
	body, subscribe := make([]byte, retainedSize), subscriber.Subscribe
	publish := func(i int) error { return publisher.Publish(topic(i), body, false) }
	if c, ok := publisher.(*qmgrdConn); ok {
		publish = func(i int) error { return c.publishOnce(topic(i), body) }
	}
	if c, ok := subscriber.(*natsConn); ok {
		subscribe = c.subscribeCore
	}
	var got tally
	if err := subscribe("a/#", got.add); err != nil {
		return err
	}
	t.markIdle()
	publishAll := func() error { return repeatAndFlush(publisher, t.items, publish) }
	return t.timed("single-use topics, one subscriber", t.items, publishAll, nil, got.count)
}
