package store

// Entry is a change to a table. An empty Value deletes the key.
type Entry struct {
	Table      Table
	Key, Value []byte
}

// Entries returns the unit's changes to tables, in order.
func (t *Tx) Entries() (entries []Entry) {
	for _, o := range t.ops {
		if o.kind == opSet || o.kind == opUnset {
			entries = append(entries, Entry{o.table, o.a, o.b})
		}
	}
	return entries
}

// Apply adds changes that Entries returned.
func (t *Tx) Apply(entries []Entry) {
	for _, e := range entries {
		if len(e.Value) == 0 {
			t.Unset(e.Table, e.Key)
		} else {
			t.Set(e.Table, e.Key, e.Value)
		}
	}
}
