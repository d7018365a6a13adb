// Package scriptbody decodes the JSON requests of qmgrd flow deploy and qmgrd diff, within a limit on their memory.
package scriptbody

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const (
	// maxBody leaves room for the base64 encoding of the scripts.
	maxBody = diff.MaxInput / 2 * 3
	// costPerJSONByte applies to what is not the text of a script. It covers the JSON decoder's buffer while that grows, and the result.
	costPerJSONByte = 4
)

var errNoRoom = errors.New("no room within the memory limit")

// Limit is the memory for the scripts of all requests together.
type Limit struct {
	hard  int64
	quota membudget.Quota
}

// NewLimit gives scripts 3/7 of a process's hard memory limit. Release 0.7.0 had no limit, but it kept a script beside its base64
// encoding, and so needed at least 7/3 of its size. No script that fitted then is refused.
func NewLimit(hard int64) *Limit { return &Limit{hard, membudget.Quota{Size: hard / 7 * 3}} }

// Decode reads the body of a request into a value, of which scripts is a part. shape describes that value for an error.
// Unless Decode fails, the caller must call release when it no longer needs the scripts.
func (l *Limit) Decode(w http.ResponseWriter, r *http.Request, into any, scripts *[]diff.Script, shape string) (release func(), err error) {
	body := http.MaxBytesReader(w, r.Body, maxBody)
	room := &room{quota: &l.quota}
	err = decode(body, min(r.ContentLength, maxBody), room, into, scripts)
	if err == nil {
		return room.release, nil
	}
	room.release()
	if !errors.Is(err, errNoRoom) {
		return nil, exchange.Refuse("MQWB9103E", "the body must be %s, each with a name and a text in base64: %v", shape, err)
	}
	_, _ = io.Copy(io.Discard, body) // a client that is still sending would miss the reply
	return nil, exchange.Refuse("MQWB9103E", "the scripts do not fit in the queue manager's memory limit of %d MiB, which allows %d MiB "+
		"for all requests together; send fewer at a time, or give it more memory", l.hard>>20, l.quota.Size>>20)
}

// decode takes a negative length for a body whose length is unknown.
func decode(body io.Reader, length int64, room *room, into any, scripts *[]diff.Script) error {
	filter := &textFilter{body: bufio.NewReader(body), room: room, texts: map[string]span{}}
	if length > 0 {
		size := length / 4 * 3
		if !room.reserve(size) {
			return errNoRoom
		}
		filter.decoded = make([]byte, 0, size)
	}
	decoder := json.NewDecoder(filter)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return err
	}
	filter.restore(*scripts)
	return nil
}

// room is one request's share of the quota.
type room struct {
	quota          *membudget.Quota
	reserved, used int64
}

// reserve raises the share to at least total bytes.
func (r *room) reserve(total int64) bool {
	if total <= r.reserved {
		return true
	}
	added := r.quota.Add(total - r.reserved)
	if added {
		r.reserved = total
	}
	return added
}

func (r *room) use(n int) error {
	r.used += int64(n)
	if !r.reserve(r.used) {
		return errNoRoom
	}
	return nil
}

func (r *room) release() {
	r.quota.Add(-r.reserved)
	r.reserved = 0
}
