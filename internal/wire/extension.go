package wire

// Extension holds what a later version of a structure adds to version 1. A reply returns it unchanged, so the client
// gets the layout that it sent.
type Extension struct {
	Version int32 // 0 for version 1
	Fields  []byte
}

func (x Extension) version() int32 { return max(x.Version, 1) }

// beginExtensible reads the eye-catcher and version of a structure whose end can be found without knowing the version.
func (d *Decoder) beginExtensible(id string) Extension {
	d.in = id
	d.id(id)
	version := d.i32()
	if version < 1 {
		d.fail(BadVersion)
	}
	if version <= 1 {
		return Extension{}
	}
	return Extension{Version: version}
}

// maxExtension bounds the search for the end of a structure that has no length field.
const maxExtension = 1024

// upTo returns the words before the next structure with the given eye-catcher, or nil if there is none.
func (d *Decoder) upTo(id string) []byte {
	start := d.off
	for ; d.rest() >= 4 && d.off-start <= maxExtension; d.off += 4 {
		if d.peek(id) {
			return append([]byte(nil), d.b[start:d.off]...)
		}
	}
	d.off = start
	return nil
}
