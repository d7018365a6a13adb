package pubsub

import "slices"

// Topic objects that other cluster members define. Topics inherit from one as from a local object, unless a local
// object has its name or its topic string.

// SetClustered replaces all clustered topic objects. Of two with the same name or topic string, the first counts.
func (t *Tree) SetClustered(topics []Topic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, o := range t.clustered {
		t.detachClustered(o)
	}
	t.clustered, t.clusteredAt = map[string]*Topic{}, map[string]*Topic{}
	for _, o := range topics {
		if t.clustered[o.Name] != nil || CheckLen(o.TopicStr) != nil {
			continue
		}
		t.clustered[o.Name] = &o
		if t.clusteredAt[o.TopicStr] == nil {
			t.clusteredAt[o.TopicStr] = &o
		}
		t.attachClustered(&o)
	}
	t.gen.Add(1)
}

// ClusteredString returns the topic string of a clustered topic object.
func (t *Tree) ClusteredString(name string) (string, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if o := t.clustered[name]; o != nil {
		return o.TopicStr, true
	}
	return "", false
}

// attachClustered ties o, which may be nil, to its node unless another object overrides it.
func (t *Tree) attachClustered(o *Topic) {
	if o == nil || t.objects[o.Name] != nil || t.clusteredAt[o.TopicStr] != o {
		return
	}
	if n := t.find(o.TopicStr); n == nil || t.mem.object(n) == nil {
		n, _ = t.hold(o.TopicStr, o.TopicStr != "", "a clustered topic object")
		o.node, t.mem.needExt(n).object = n, o
	}
}

func (t *Tree) detachClustered(o *Topic) {
	if o != nil {
		t.untie(o)
		o.node = nil
	}
}

// untie takes an object off its node, if it has one.
func (t *Tree) untie(o *Topic) {
	if n := o.node; n != nil {
		t.mem.extOf(n).object = nil
		t.mem.dropExtIfEmpty(n)
		t.unuse(n)
	}
}

// TopicsWith returns the sorted topic strings of the objects in effect that set an attribute to a value.
func (t *Tree) TopicsWith(a Attr, value string) []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	var topics []string
	for _, objects := range []map[string]*Topic{t.objects, t.clustered} {
		for _, o := range objects {
			if o.node != nil && o.Attrs[a] == value {
				topics = append(topics, o.TopicStr)
			}
		}
	}
	slices.Sort(topics)
	return topics
}
