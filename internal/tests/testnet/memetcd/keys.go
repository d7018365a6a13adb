package memetcd

import (
	"bytes"
	"cmp"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const maxOps = 128

// keySet is sorted by key. Its values never change.
type keySet []*mvccpb.KeyValue

func (k keySet) search(key []byte) (int, bool) {
	return slices.BinarySearchFunc(k, key, func(kv *mvccpb.KeyValue, key []byte) int { return bytes.Compare(kv.Key, key) })
}

func inRange(key, from, end []byte) bool {
	return bytes.Equal(key, from) || bytes.Compare(key, from) > 0 && bytes.Compare(key, end) < 0
}

// within returns copies of the keys in a range, which is one key if end is empty.
func (k keySet) within(from, end []byte) (found []*mvccpb.KeyValue) {
	for i, _ := k.search(from); i < len(k) && inRange(k[i].Key, from, end); i++ {
		kv := k[i]
		found = append(found, &mvccpb.KeyValue{Key: kv.Key, Value: kv.Value, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision,
			Version: kv.Version, Lease: kv.Lease})
	}
	return found
}

// set deletes the key if kv is nil.
func (k *keySet) set(key []byte, kv *mvccpb.KeyValue) (previous *mvccpb.KeyValue) {
	i, found := k.search(key)
	if found {
		previous = (*k)[i]
		*k = slices.Delete(*k, i, i+1)
	}
	if kv != nil {
		*k = slices.Insert(*k, i, kv)
	}
	return previous
}

func (k keySet) fails(c *pb.Compare) bool {
	kv := new(mvccpb.KeyValue)
	if i, found := k.search(c.Key); found {
		kv = k[i]
	} else if c.Target == pb.Compare_VALUE {
		return true
	}
	order := [...]int{
		pb.Compare_VALUE:   bytes.Compare(kv.Value, c.GetValue()),
		pb.Compare_VERSION: cmp.Compare(kv.Version, c.GetVersion()),
		pb.Compare_CREATE:  cmp.Compare(kv.CreateRevision, c.GetCreateRevision()),
		pb.Compare_MOD:     cmp.Compare(kv.ModRevision, c.GetModRevision()),
	}[c.Target]
	return order != [...]int{pb.Compare_LESS: -1, pb.Compare_EQUAL: 0, pb.Compare_GREATER: 1}[c.Result]
}

func (s *Server) read(r *pb.RangeRequest) (*pb.RangeResponse, error) {
	keys := s.keys
	switch {
	case r.Revision == 0:
	case r.Revision < s.compacted:
		return nil, rpctypes.ErrCompacted
	case r.Revision > s.revision:
		return nil, rpctypes.ErrFutureRev
	default:
		keys = slices.Clone(keys)
		for _, c := range slices.Backward(s.since(r.Revision + 1)) {
			keys.set(c.event.Kv.Key, c.previous)
		}
	}
	resp := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: s.revision}, Kvs: keys.within(r.Key, r.RangeEnd)}
	resp.Count = int64(len(resp.Kvs))
	if r.CountOnly {
		resp.Kvs = nil
	} else if r.Limit > 0 && resp.Count > r.Limit {
		resp.Kvs, resp.More = resp.Kvs[:r.Limit], true
	}
	return resp, nil
}

func (s *Server) put(r *pb.PutRequest) {
	kv := &mvccpb.KeyValue{Key: r.Key, Value: r.Value, Lease: r.Lease, CreateRevision: s.revision + 1, ModRevision: s.revision + 1, Version: 1}
	previous := s.keys.set(r.Key, kv)
	if previous != nil {
		kv.CreateRevision, kv.Version = previous.CreateRevision, previous.Version+1
	}
	s.history = append(s.history, change{&clientv3.Event{Type: clientv3.EventTypePut, Kv: kv}, previous})
}

func (s *Server) remove(kvs []*mvccpb.KeyValue) {
	for _, kv := range kvs {
		event := &clientv3.Event{Type: clientv3.EventTypeDelete, Kv: &mvccpb.KeyValue{Key: kv.Key, ModRevision: s.revision + 1}}
		s.history = append(s.history, change{event, s.keys.set(kv.Key, nil)})
	}
}

// step is an operation that a transaction has chosen, and the place for its result.
type step struct {
	*pb.RequestOp
	result *pb.ResponseOp
}

// choose evaluates all conditions, including nested ones, before anything changes.
func (s *Server) choose(r *pb.TxnRequest) (resp *pb.TxnResponse, steps []step) {
	resp, ops := &pb.TxnResponse{Succeeded: true}, r.Success
	if slices.ContainsFunc(r.Compare, s.keys.fails) {
		resp.Succeeded, ops = false, r.Failure
	}
	for _, op := range ops {
		result := new(pb.ResponseOp)
		resp.Responses = append(resp.Responses, result)
		if nested := op.GetRequestTxn(); nested != nil {
			inner, more := s.choose(nested)
			result.Response, steps = &pb.ResponseOp_ResponseTxn{ResponseTxn: inner}, append(steps, more...)
		} else {
			steps = append(steps, step{op, result})
		}
	}
	return resp, steps
}

func (s *Server) checkPuts(steps []step) error {
	written := map[string]bool{}
	for _, step := range steps {
		switch put := step.GetRequestPut(); {
		case put == nil:
		case written[string(put.Key)]:
			return rpctypes.ErrDuplicateKey
		case put.Lease != 0 && s.leases[put.Lease] == nil:
			return rpctypes.ErrLeaseNotFound
		default:
			written[string(put.Key)] = true
		}
	}
	return nil
}

func (s *Server) transact(r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if max(len(r.Compare), len(r.Success), len(r.Failure)) > maxOps {
		return nil, rpctypes.ErrTooManyOps
	}
	resp, steps := s.choose(r)
	if err := s.checkPuts(steps); err != nil {
		return nil, err
	}
	for _, step := range steps {
		switch op := step.Request.(type) {
		case *pb.RequestOp_RequestPut:
			s.put(op.RequestPut)
		case *pb.RequestOp_RequestDeleteRange:
			s.remove(s.keys.within(op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd))
		case *pb.RequestOp_RequestRange:
			found, _ := s.read(op.RequestRange) // a group's transactions name no revision
			step.result.Response = &pb.ResponseOp_ResponseRange{ResponseRange: found}
		}
	}
	s.publish()
	resp.Header = &pb.ResponseHeader{Revision: s.revision}
	return resp, nil
}
