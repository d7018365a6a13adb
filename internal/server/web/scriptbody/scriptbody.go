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
	// maxBody allows for the base64 encoding of the scripts.
	maxBody = diff.MaxInput / 2 * 3

	// These costs apply to what is not the text of a script.
	costPerJSONByte = 4  // the JSON decoder's buffer while it grows, and the names
	costPerComma    = 90 // one more element of the slice of scripts while it grows
)

var errOverLimit = errors.New("over the memory limit")

// Limit is the memory for the scripts of all requests together.
type Limit struct {
	hard  int64
	quota membudget.Quota
}

// NewLimit gives scripts 3/7 of a process's hard memory limit. Release 0.7.0 had no limit, but it kept a script beside its base64
// encoding, and so needed at least 7/3 of its size. A lower limit would refuse scripts that it deployed.
func NewLimit(hard int64) *Limit { return &Limit{hard, membudget.Quota{Size: hard / 7 * 3}} }

// Decode reads the body of a request into a value, of which scripts is a part. shape describes that value for an error.
// Unless Decode fails, the caller must call release when it no longer needs the scripts.
func (l *Limit) Decode(w http.ResponseWriter, r *http.Request, into any, scripts *[]diff.Script, shape string) (release func(), err error) {
	body := http.MaxBytesReader(w, r.Body, maxBody)
	share := &share{quota: &l.quota}
	err = decode(body, min(r.ContentLength, maxBody), share, into, scripts)
	if err == nil {
		return share.release, nil
	}
	share.release()
	_, _ = io.Copy(io.Discard, body) // a client that is still sending would miss the reply
	if !errors.Is(err, errOverLimit) {
		return nil, exchange.Refuse("MQWB9103E", "the body must be %s, each with a name and a text in base64: %v", shape, err)
	}
	return nil, exchange.Refuse("MQWB9103E", "the scripts do not fit in the queue manager's memory limit of %d MiB, which allows %d MiB "+
		"for all requests together; wait for other requests, send fewer at a time, or give it more memory", l.hard>>20, l.quota.Size>>20)
}

// decode takes a negative length for a body whose length is unknown.
func decode(body io.Reader, length int64, share *share, into any, scripts *[]diff.Script) error {
	size := max(length, 0) / 4 * 3
	if !share.reserve(size) {
		return errOverLimit
	}
	filter := &textFilter{body: bufio.NewReader(body), share: share, blocks: [][]byte{make([]byte, 0, size)}, texts: map[string]span{}}
	decoder := json.NewDecoder(filter)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return err
	}
	filter.restore(*scripts)
	return nil
}

// share is one request's part of the quota.
type share struct {
	quota          *membudget.Quota
	reserved, used int64
}

// reserve raises the share to at least total bytes.
func (s *share) reserve(total int64) bool {
	if total <= s.reserved {
		return true
	}
	added := s.quota.Add(total - s.reserved)
	if added {
		s.reserved = total
	}
	return added
}

func (s *share) use(n int) error {
	s.used += int64(n)
	if !s.reserve(s.used) {
		return errOverLimit
	}
	return nil
}

func (s *share) release() {
	s.quota.Add(-s.reserved)
	s.reserved = 0
}
