package sharing

import (
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const holdSeconds = 30

// snapshot reads a group at one revision.
type snapshot struct {
	*Member // not started; it holds the view
	client  *clientv3.Client
	out     *json.Encoder
	counts  Counts
	skipped func(error)
}

// fixedStore is the Store of a member that only loads its view.
type fixedStore struct {
	Store
	client *clientv3.Client
}

func (s fixedStore) Client() (*clientv3.Client, error) { return s.client, nil }
func (fixedStore) Verify()                             {}

// Backup writes a group's definitions and committed messages as they were at one moment. Uncommitted gets count as backed out.
// A damaged record fails the backup if skipped is nil. Otherwise it is left out, and skipped is told.
func Backup(ctx context.Context, c *clientv3.Client, group string, w io.Writer, skipped func(error)) (Counts, error) {
	zipped, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	s := snapshot{client: c, out: json.NewEncoder(zipped), skipped: skipped,
		Member: New(Options{Identity: Identity{Group: group}, Lease: maxWait, Log: new(zerolog.Nop()), Changed: func(Table) {}})}
	s.store = fixedStore{client: c}
	defer s.cancel()
	defer context.AfterFunc(ctx, s.cancel)()
	lease, err := call(s.Member, maxWait, s.holdHistory)
	if err != nil {
		return Counts{}, err
	}
	defer call(s.Member, time.Second, func(ctx context.Context, c *clientv3.Client) (any, error) { return c.Revoke(ctx, lease) })
	header := func() error { return s.out.Encode(archiveHeader{archiveKind, archiveFormat, group}) }
	for _, step := range []func() error{s.load, header, s.writeDefinitions, s.writeMessages, zipped.Close} {
		if err := step(); err != nil {
			return Counts{}, err
		}
	}
	return s.counts, nil
}

// holdHistory keeps the members from compacting while the backup runs.
func (s *snapshot) holdHistory(ctx context.Context, c *clientv3.Client) (clientv3.LeaseID, error) {
	lease, err := c.Grant(ctx, holdSeconds)
	if err != nil {
		return 0, err
	}
	if _, err = c.Put(ctx, s.keys.key(holds, s.process), "", clientv3.WithLease(lease.ID)); err == nil {
		_, err = c.KeepAlive(s.ctx, lease.ID)
	}
	return lease.ID, err
}

func (s *snapshot) read(key string) (*mvccpb.KeyValue, error) {
	ctx, cancel := context.WithTimeout(s.ctx, maxWait)
	defer cancel()
	resp, err := s.client.Get(ctx, key, clientv3.WithRev(s.revision), clientv3.WithSerializable())
	if err != nil || len(resp.Kvs) == 0 {
		return new(mvccpb.KeyValue), err
	}
	return resp.Kvs[0], nil
}

// skip returns nil if the backup may continue without a record that it could not read.
func (s *snapshot) skip(err error) error {
	if !errors.Is(err, errRecord) {
		return err
	}
	if s.skipped == nil {
		return fmt.Errorf("%w; restart the members one at a time to replace a damaged copy, or save the rest with --accept-loss", err)
	}
	s.skipped(err)
	return nil
}

func (s *snapshot) writeDefinitions() error {
	for _, t := range archivedTables {
		for name, e := range s.tables[t] {
			sum, err := s.read(s.keys.sum(t, name))
			if err = cmp.Or(err, checkEntry(&mvccpb.KeyValue{Value: []byte(e.Value), ModRevision: e.Revision}, sum)); err != nil {
				if err := s.skip(fmt.Errorf("the definition of %s: %w", name, err)); err != nil {
					return err
				}
				continue
			}
			if err := s.out.Encode(item{Table: t, Name: name, Value: []byte(e.Value)}); err != nil {
				return err
			}
			s.counts.Definitions++
		}
	}
	return nil
}

func (s *snapshot) writeMessages() error {
	all := messageSet{}
	for _, q := range s.queues {
		for _, msg := range q.messages {
			if !s.isStaging(msg.unit) && !s.consumed(msg) {
				all[msg] = true
			}
		}
	}
	for _, msg := range all.ordered() {
		_, body, err := s.keys.readMessage(msg.Ref, msg.record, func(key string) ([]byte, error) {
			kv, err := s.read(key)
			return kv.Value, err
		})
		if err != nil {
			if err := s.skip(fmt.Errorf("message %s on queue %s: %w", msg.ID, msg.Queue, err)); err != nil {
				return err
			}
			continue
		}
		if err := s.out.Encode(item{messages, msg.Queue, body, msg.ID, msg.head, msg.claim.backouts}); err != nil {
			return err
		}
		s.counts.Messages++
	}
	return nil
}
