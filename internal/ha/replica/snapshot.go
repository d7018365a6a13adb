package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A snapshot is the leader's state file as a complete checkpoint left it, with the bodies that it refers to.

// sendSnapshot starts a transfer, unless one is in progress, and reports its result to Raft.
func (n *Node) sendSnapshot(name string, m *pb.Message) {
	to, ctx, log, group := m.GetTo(), n.logCtx, n.storage.log, n.self.group
	if n.sending[to] {
		return
	}
	n.sending[to] = true
	n.noteSnapshot(name)
	n.logUsers.Go(func() {
		status := raft.SnapshotFinish
		if err := n.transferSnapshot(ctx, log, name, envelope{group, m}); err != nil && ctx.Err() == nil {
			status = raft.SnapshotFailure
			n.net.warnOnce(name, "a snapshot could not be sent; it will be tried again", err)
			if errors.Is(err, errSnapshotDamaged) {
				log.Verify()
			}
			clock.Sleep(ctx, n.clk, time.Duration(n.tenthsOfTimeout(10)))
		}
		n.call(ctx, func() error {
			delete(n.sending, to)
			n.catchUpOf(name).failed = status != raft.SnapshotFinish
			if n.raft.ReportSnapshot(to, status); status == raft.SnapshotFinish {
				n.counts.sent++
				n.noteSnapshotSent(name)
			}
			return nil
		})
	})
}

func (n *Node) transferSnapshot(ctx context.Context, log *store.ReplicaLog, name string, out envelope) error {
	transfer, err := n.net.openTransfer(ctx, name)
	if err != nil {
		return err
	}
	defer transfer.close()
	err = log.Export(func(at store.Applied, size int64, file io.Reader) error {
		members, err := parseMembers(at.Members)
		if err != nil {
			return err
		}
		if at.Term > out.message.GetTerm() {
			return errors.New("another instance has been elected")
		}
		out.message.Snapshot = snapshotOf(at, members)
		return transfer.send(out, size, file)
	})
	if err != nil {
		return err
	}
	return transfer.awaitResult() // checkpoints go on while the receiver checks the copy
}

// receiveSnapshot stores and checks a snapshot, and then offers it to Raft. It runs on the connection's goroutine.
func (n *Node) receiveSnapshot(ctx context.Context, in envelope, size int64, file io.Reader) error {
	select {
	case n.receiving <- struct{}{}:
		defer func() { <-n.receiving }()
	default:
		return errors.New("another snapshot is being received")
	}
	accepted := false
	if n.call(ctx, func() error { accepted = n.accepts(in); return nil }); !accepted {
		return errors.New("it is for another member or group")
	}
	err := n.storeSnapshot(ctx, in, size, file)
	n.call(ctx, func() error {
		if n.copyFailure = ""; err != nil {
			n.copyFailure = err.Error()
		}
		return nil
	})
	return err
}

func (n *Node) storeSnapshot(ctx context.Context, in envelope, size int64, file io.Reader) error {
	terms := store.Terms{DamagedBodies: true}
	n.call(ctx, func() error { terms.Old = n.storage.log; return nil })
	if terms.Old != nil {
		terms.Old.FollowSpace(nil)
		terms.Old.ReleaseStopSpace()
		if store.SpaceMissing(n.file.fs, n.file.dir, size) > 0 {
			terms.Old.GiveUpRetained()
		}
	}
	if err := n.makeSpace(ctx, size); err != nil {
		return err
	}
	at, err := terms.Receive(n.cfg.Store, size, file)
	if store.IsDamage(err) {
		return fmt.Errorf("%w: %w", errSnapshotDamaged, err)
	}
	if err != nil {
		return err
	}
	members, err := parseMembers(at.Members)
	if err == nil && members.Group != in.group {
		err = errors.New("it contains the data of another group")
	}
	if announced := in.message.GetSnapshot().GetMetadata().GetIndex(); err == nil && at.Index != announced {
		err = fmt.Errorf("%w: it is at entry %d, not at %d", errSnapshotDamaged, at.Index, announced)
	}
	in.message.Snapshot = snapshotOf(at, members)
	offer := func() error {
		if n.accepts(in) {
			_ = n.raft.Step(in.message) // it refuses only local messages and responses
		}
		return n.handleReady()
	}
	if err == nil && !n.call(ctx, offer) {
		err = ErrClosed
	}
	return errors.Join(err, store.DiscardReceived(n.file.fs, n.file.dir))
}

// install replaces the store by the snapshot that Raft has accepted. That has been checked, and is not read again.
func (n *Node) install() error {
	if err := n.awaitWrites(0); err != nil {
		return err
	}
	if err := errors.Join(n.file.write(n.self), n.closeLog()); err != nil {
		return err
	}
	if err := store.Install(n.file.fs, n.file.dir); err != nil {
		return err
	}
	if err := n.openLog(); err != nil {
		return err
	}
	n.counts.installed++
	n.log.Info().Uint64("index", n.storage.log.Applied().Index).Msg("installed a snapshot from the active instance")
	return nil
}
