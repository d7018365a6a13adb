package qmgr

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// A proxy subscription is a durable subscription with SUBTYPE(PROXY). DESTQMGR names its peer and USERDATA the cluster.

const (
	// PublicationQueue receives the publications of other queue managers.
	PublicationQueue = "SYSTEM.INTER.QMGR.PUBS"

	ProxyPrefix = "SYSTEM.PROXY."
	proxyOp     = "proxy subscription"
)

// proxyName matches the names that proxyKey generates.
var proxyName = regexp.MustCompile(`^` + regexp.QuoteMeta(ProxyPrefix) + `.+\.[0-9A-F]{32}$`)

// ReservedForProxy reports whether users are kept from a subscription name. existing is its definition, if any.
func ReservedForProxy(name string, existing *Def) bool {
	return proxyName.MatchString(name) && (existing == nil || existing.Get("SUBTYPE") == "PROXY")
}

func proxyKey(peer pubsub.Peer, p pubsub.Pattern) Key {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %s", peer.Cluster, p.Scheme, p.Topic))
	return Key{Class: ClassSub, Name: fmt.Sprintf("%s%s.%X", ProxyPrefix, peer.QMgr, sum[:16])}
}

// latchProxies returns the objects of the patterns, in their order and without repetitions.
func latchProxies(ctx context.Context, change *Change, peer pubsub.Peer, patterns []pubsub.Pattern) ([]*Object, []pubsub.Pattern, error) {
	var keys []Key
	var distinct []pubsub.Pattern
	seen := make(map[pubsub.Pattern]bool, len(patterns))
	for _, pattern := range patterns {
		if !seen[pattern] {
			seen[pattern] = true
			keys, distinct = append(keys, proxyKey(peer, pattern)), append(distinct, pattern)
		}
	}
	objects, err := change.Latch(ctx, keys...)
	return objects, distinct, err
}

// AddProxies creates the missing proxy subscriptions of a peer, atomically.
func (subs *Subscriptions) AddProxies(ctx context.Context, peer pubsub.Peer, patterns []pubsub.Pattern) error {
	template, err := subs.proxyTemplate(peer)
	if err != nil {
		return err
	}
	change := subs.m.catalog.Begin()
	defer change.End()
	objects, patterns, err := latchProxies(ctx, change, peer, patterns)
	if err != nil {
		return err
	}
	n := subs.begin(change)
	var added []pubsub.Pattern
	for i, o := range objects {
		if o.Def() != nil {
			continue
		}
		d := template.Clone()
		d.Set("WSCHEMA", patterns[i].Scheme.String())
		d.Set("TOPICSTR", patterns[i].UTF8())
		d.Set("SUBID", subs.NewID())
		d.Name = o.Name
		d.Fix()
		if _, err := n.add(ctx, o, d, subOptions{topic: patterns[i].Topic}); err != nil {
			_, rc := mqi.Reason(err)
			return mqi.Wrap(proxyOp, peer.QMgr, rc, errors.Unwrap(err))
		}
		added = append(added, patterns[i])
	}
	if d := subs.m.opt.Distributor; d != nil && len(added) > 0 {
		d.ProxiesAdded(peer, added)
	}
	return storeReason(proxyOp, peer.QMgr, change.Apply())
}

// proxyTemplate holds what a peer's new proxy subscriptions have in common. Each Set copies a definition's values.
func (subs *Subscriptions) proxyTemplate(peer pubsub.Peer) (*Def, error) {
	d, err := objdef.New("SUB", "")
	if err != nil {
		return nil, err
	}
	for _, a := range [][2]string{{"SUBTYPE", "PROXY"}, {"SUBUSER", subs.m.opt.User}, {"DURABLE", "YES"},
		{"DEST", PublicationQueue}, {"DESTQMGR", peer.QMgr}, {"USERDATA", peer.Cluster}} {
		d.Set(a[0], a[1])
	}
	d.StampCreated(subs.m.opt.Clock.Now())
	return d, nil
}

// RemoveProxies deletes those of a peer's proxy subscriptions that exist, atomically.
func (subs *Subscriptions) RemoveProxies(ctx context.Context, peer pubsub.Peer, patterns []pubsub.Pattern) error {
	change := subs.m.catalog.Begin()
	defer change.End()
	objects, _, err := latchProxies(ctx, change, peer, patterns)
	if err != nil {
		return err
	}
	for _, o := range objects {
		change.Drop(o)
	}
	return storeReason(proxyOp, peer.QMgr, change.Apply())
}
