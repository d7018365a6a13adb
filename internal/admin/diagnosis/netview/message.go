package netview

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// Limits of one inquiry.
const (
	DefaultWait   = 5  // seconds
	MaxWait       = 30 // seconds
	MaxAnswerSize = 1 << 20
)

// Request is the content of an inquiry.
type Request struct {
	Path []string `json:"path,omitempty"` // the queue managers after the one that reads it; the last is to report
	Wait int      `json:"wait"`           // seconds, for the last of them
}

var managerName = lazy.Regexp(`^[A-Za-z0-9._/%]{1,48}$`)

// Check returns why a queue manager must not act on a request.
func (r *Request) Check(self string) error {
	if r.Wait < 1 || r.Wait > MaxWait {
		return fmt.Errorf("the wait must be from 1 to %d seconds", MaxWait)
	}
	if len(r.Path) > MaxHops {
		return fmt.Errorf("the path has more than %d hops", MaxHops)
	}
	for i, name := range r.Path {
		if !managerName().MatchString(name) {
			return fmt.Errorf("%.60q is not the name of a queue manager", name)
		}
		if name == self || slices.Contains(r.Path[:i], name) {
			return errors.New("the path has a loop")
		}
	}
	return nil
}

// DecodeRequest reads and checks a request that has reached the queue manager self.
func DecodeRequest(data []byte, self string) (r Request, err error) {
	if err := json.Unmarshal(data, &r); err != nil {
		return r, err
	}
	return r, r.Check(self)
}
