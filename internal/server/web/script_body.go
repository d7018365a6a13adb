package web

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const (
	// maxScriptsRequest leaves room for the base64 encoding of the scripts.
	maxScriptsRequest = diff.MaxInput / 2 * 3
	// costPerBodyByte covers the decoder's buffer while it grows, and the decoded scripts.
	costPerBodyByte = 4
)

var errNoRoom = errors.New("no room within the memory limit")

// newScriptsQuota limits the scripts of all deployments and comparisons. It refuses only what alone would exceed the hard limit.
func newScriptsQuota() *membudget.Quota { return &membudget.Quota{Size: membudget.Hard()} }

// scriptsBody charges a quota for what is read from a request.
type scriptsBody struct {
	quota   *membudget.Quota
	body    io.Reader
	charged int64
}

func (b *scriptsBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	cost := int64(n) * costPerBodyByte
	if !b.quota.Add(cost) {
		return 0, errNoRoom
	}
	b.charged += cost
	return n, err
}

// release frees the room of the decoded scripts.
func (b *scriptsBody) release() { b.quota.Add(-b.charged) }

// decode reads the JSON body of a request. shape describes it for an error.
func (b *scriptsBody) decode(w http.ResponseWriter, r *http.Request, into any, shape string) error {
	b.body = http.MaxBytesReader(w, r.Body, maxScriptsRequest)
	decoder := json.NewDecoder(b)
	decoder.DisallowUnknownFields()
	err := decoder.Decode(into)
	switch {
	case errors.Is(err, errNoRoom):
		b.release()
		b.charged = 0
		_, _ = io.Copy(io.Discard, b.body) // a client that is still sending would miss the reply
		return exchange.Refuse("MQWB9103E", "the scripts do not fit in the queue manager's memory limit of %d MiB, which allows %d MiB "+
			"for all requests together; send fewer at a time, or give it more memory",
			b.quota.Size>>20, b.quota.Size/costPerBodyByte/4*3>>20)
	case err != nil:
		return exchange.Refuse("MQWB9103E", "the body must be %s, each with a name and a text in base64: %v", shape, err)
	}
	return nil
}
