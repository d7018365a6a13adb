package exchange

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// MaxJSON bounds a command and its parameters.
const MaxJSON = 1 << 20

// ReadBody reads a body of at most limit bytes.
func ReadBody(r *http.Request, limit int64) ([]byte, error) {
	if r.ContentLength > limit {
		return nil, Refuse("MQWB9106E", "the body has %d bytes, at most %d are allowed", r.ContentLength, limit)
	}
	b, err := io.ReadAll(io.LimitReader(r.Body, limit+1))
	if err != nil {
		return nil, fmt.Errorf("reading the body: %w", err)
	}
	if int64(len(b)) > limit {
		return nil, Refuse("MQWB9106E", "the body is longer than %d bytes", limit)
	}
	return b, nil
}

// ReadJSON reads a JSON body, which may be a file as an editor saved it.
func ReadJSON(r *http.Request, limit int64) ([]byte, error) {
	body, err := ReadBody(r, limit)
	if err != nil {
		return nil, err
	}
	if body, err = textfile.Decode(body); err != nil {
		return nil, Refuse("MQWB9103E", "the body is not JSON: %v", err)
	}
	return body, nil
}

// ParseInt reads a whole number in a range.
func ParseInt(what, v string, min, max int64) (int64, error) {
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil || n < min || n > max {
		return 0, Refuse("MQWB9104E", "%s=%s: use a number from %d to %d", what, Clip(v), min, max)
	}
	return n, nil
}

// YesNoOf reads a parameter that is yes, no or absent.
func YesNoOf(name string, q url.Values) (bool, error) {
	switch v := q.Get(name); v {
	case "", "no":
		return false, nil
	case "yes":
		return true, nil
	default:
		return false, Refuse("MQWB9104E", "%s=%s: use yes or no", name, Clip(v))
	}
}

// PageLimit reads the number of rows on a page of the console's lists.
func PageLimit(r *http.Request) (int, error) {
	limit, err := ParseInt("limit", cmp.Or(r.URL.Query().Get("limit"), "50"), 1, pubsub.PageRows)
	return int(limit), err
}

// Clip keeps what came from outside short in an error.
func Clip(v string) string {
	const most = 80
	if len(v) <= most {
		return v
	}
	return textwrap.Clip(v, most) + "..."
}
