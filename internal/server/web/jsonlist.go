package web

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/store/spool"
)

// jsonList is a reply with an array of any length. Each element is encoded at once and spooled, because the maps of
// thousands of objects take many times the memory of their JSON.
type jsonList struct {
	text   *spool.Spool
	length int
	err    error
}

// newJSONList begins an object whose first member is the array with the given name. The caller must call free.
func (s *Server) newJSONList(name string) *jsonList {
	l := &jsonList{text: spool.New(s.opt.Store)}
	fmt.Fprintf(l.text, "{%q:[", name)
	return l
}

func (l *jsonList) add(element any) {
	encoded, err := json.Marshal(element)
	l.err = cmp.Or(l.err, err)
	if l.length > 0 {
		l.text.Append([]byte(","))
	}
	l.text.Append(encoded)
	l.length++
}

// send writes the reply. rest is the JSON of the object's other members, each after a comma.
func (l *jsonList) send(w http.ResponseWriter, rest string) error {
	if l.err != nil {
		return l.err
	}
	fmt.Fprintf(l.text, "]%s}\n", rest)
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	if l.text.Drain(w) != nil {
		panic(http.ErrAbortHandler) // the reader must not take a part for the whole
	}
	return nil
}

func (l *jsonList) free() { l.text.Free() }
