package store

import (
	"bytes"
	"errors"
	"slices"
)

// Get implements Store.
func (s *logStore) Get(table Table, key []byte) ([]byte, error) {
	for range 3 {
		if err := s.refuse(); err != nil {
			return nil, err
		}
		if v, ok := s.ov.get(table, key); ok {
			if v.unset {
				return nil, ErrNotFound
			}
			return append([]byte{}, v.val...), nil
		}
		e, ok := s.delta.table(table, key)
		if !ok {
			return s.state.get(table, key)
		}
		if e.unset {
			return nil, ErrNotFound
		}
		v, err := s.files.read(e.val)
		if !errors.Is(err, errMoved) {
			return append([]byte{}, v...), err
		}
	}
	return nil, errMoved
}

// Range implements Store. It walks in pieces: an entry that changes during the walk may be seen or not.
func (s *logStore) Range(table Table, from, to []byte, fn func(k, v []byte) error) error {
	if err := s.refuse(); err != nil {
		return err
	}
	// List the newer keys first: a key that a checkpoint takes from them meanwhile is then found in the state file.
	newer := s.newerKeys(table, from, to)
	for {
		part, err := s.state.entries(table, from, to)
		if err != nil {
			return err
		}
		last := len(part) == 0
		end := to
		if !last {
			end = append(bytes.Clone(part[len(part)-1].k), 0)
		}
		n := 0
		for n < len(newer) && (end == nil || newer[n] < string(end)) {
			n++
		}
		if err := s.merge(table, part, newer[:n], fn); err != nil {
			return err
		}
		if last {
			return nil
		}
		from, newer = end, newer[n:]
	}
}

// newerKeys lists the keys that have changed since the last checkpoint, in order.
func (s *logStore) newerKeys(table Table, from, to []byte) []string {
	keys := s.ov.keys(table, from, to)
	keys = append(keys, s.delta.keys(table, from, to)...)
	slices.Sort(keys)
	return slices.Compact(keys)
}

// merge calls fn for stored entries and newer keys in order; it reads a newer key's value just before the call.
func (s *logStore) merge(table Table, part []kv, newer []string, fn func(k, v []byte) error) error {
	for len(part) > 0 || len(newer) > 0 {
		if len(newer) == 0 || (len(part) > 0 && string(part[0].k) < newer[0]) {
			if err := fn(part[0].k, part[0].v); err != nil {
				return err
			}
			part = part[1:]
			continue
		}
		key := newer[0]
		newer = newer[1:]
		if len(part) > 0 && string(part[0].k) == key {
			part = part[1:]
		}
		v, err := s.Get(table, []byte(key))
		if errors.Is(err, ErrNotFound) {
			continue
		}
		if err == nil {
			err = fn([]byte(key), v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
