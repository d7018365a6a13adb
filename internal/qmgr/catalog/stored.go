package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/store"
)

// metaNextQueueID is the key in store.TableMeta of the lowest queue id that has never been used. It is written when a
// queue is deleted; until then the queues' own records show which ids are taken.
const metaNextQueueID = "qmgr.nextqid"

// portableKeyRepository is stored in place of the default SSLKEYR, because the data directory can move.
const portableKeyRepository = "+MQ_Q_MGR_DATA_PATH+/ssl/key"

// KeyRepository returns the default SSLKEYR for a data directory.
func KeyRepository(dir string) string {
	if dir == "" {
		return ""
	}
	return dir + "/ssl/key"
}

// IsStored is false for a temporary queue and a nondurable subscription, which do not outlive the process.
func IsStored(d *objdef.Def) bool {
	switch d.Kind {
	case "QLOCAL":
		return d.Get("DEFTYPE") != "TEMPDYN"
	case "SUB":
		return d.Get("DURABLE") != "NO"
	}
	return true
}

func tableOf(class objdef.Class) store.Table {
	switch class {
	case objdef.ClassSub:
		return store.TableSubs
	case objdef.ClassChlauth, objdef.ClassAuthrec:
		return store.TableAuthority
	}
	return store.TableObjects
}

// locate returns where an object's record is stored.
func locate(k Key) (store.Table, []byte) {
	return tableOf(k.Class), []byte(string(k.Class) + "\x00" + k.Name)
}

// ParseKey returns the object of a stored record. It returns false for a record that another user of the table has written.
func ParseKey(key []byte) (Key, bool) {
	class, name, ok := strings.Cut(string(key), "\x00")
	return Key{objdef.Class(class), name}, ok
}

func encode(d *objdef.Def, queueID store.QID, dir string) []byte {
	if d.Kind == "QMGR" && dir != "" && d.Get("SSLKEYR") == KeyRepository(dir) {
		d = d.Clone()
		d.Set("SSLKEYR", portableKeyRepository)
	}
	return d.Encode(uint32(queueID))
}

func decode(decoder *objdef.Decoder, key, value []byte, dir string) (*objdef.Def, store.QID, error) {
	d, queueID, err := decoder.Def(value)
	if err != nil {
		return nil, 0, fmt.Errorf("%q: %w", key, err)
	}
	if d.Kind == "QMGR" && d.Get("SSLKEYR") == portableKeyRepository {
		d.Set("SSLKEYR", KeyRepository(dir))
	}
	return d, store.QID(queueID), nil
}

func (c *Catalog[O]) newQueueID() store.QID { return store.QID(c.nextQueueID.Add(1) - 1) }

func (c *Catalog[O]) recordNextQueueID(tx *store.Tx) {
	tx.Set(store.TableMeta, []byte(metaNextQueueID), binary.BigEndian.AppendUint32(nil, c.nextQueueID.Load()))
}

// Load reads every definition from the store. It must be called before the catalog is shared, and does not call
// Host.Applied.
func (c *Catalog[O]) Load() error {
	var decoder objdef.Decoder
	next := uint32(1)
	if v, err := c.opt.Store.Get(store.TableMeta, []byte(metaNextQueueID)); err == nil && len(v) == 4 {
		next = max(next, binary.BigEndian.Uint32(v))
	}
	for _, table := range []store.Table{store.TableObjects, store.TableSubs, store.TableAuthority} {
		err := c.opt.Store.Range(table, nil, nil, func(key, value []byte) error {
			k, ok := ParseKey(key)
			if !ok {
				return nil
			}
			d, queueID, err := decode(&decoder, key, value, c.opt.Dir)
			if err != nil {
				return err
			}
			if own := (Key{objdef.ClassOf(d.Kind), d.Name}); own == k {
				k = own // shares the definition's strings, which saves memory
			}
			c.defineLocked(c.insertLocked(k), d, queueID)
			next = max(next, uint32(queueID)+1)
			return nil
		})
		if err != nil {
			return err
		}
	}
	c.nextQueueID.Store(next)
	return nil
}

// LoadFrom is Load with the given definitions in place of the store's.
func (c *Catalog[O]) LoadFrom(definitions map[Key]*objdef.Def) {
	for k, d := range definitions {
		var queueID store.QID
		if d.Kind == "QLOCAL" {
			queueID = c.newQueueID()
		}
		c.defineLocked(c.insertLocked(k), d, queueID)
	}
}

// Read returns the stored definitions of some classes, for a queue manager in dir that is not running.
func Read(st store.Store, dir string, classes ...objdef.Class) (defs []*objdef.Def, err error) {
	var decoder objdef.Decoder
	for _, class := range classes {
		err := st.Range(tableOf(class), nil, nil, func(key, value []byte) error {
			if k, ok := ParseKey(key); !ok || k.Class != class {
				return nil
			}
			d, _, err := decode(&decoder, key, slices.Clone(value), dir)
			defs = append(defs, d)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return defs, nil
}
