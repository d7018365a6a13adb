package piecewise

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
)

const (
	maxURLQuery = 2 << 10   // a longer query goes into the body; gateways refuse lines of more than about 8 KiB
	maxQuery    = 384 << 10 // as much as the server accepts in a URL
	minID       = 26        // the length of rand.Text
	maxID       = 64
)

// opening returns the first request, which has the body if that is short and at hand.
func (c *caller) opening() (_ *http.Request, data []byte, whole bool) {
	if c.req.Body == nil {
		c.inputErr = io.EOF
	} else {
		go c.readInput()
	}
	limit := gatherTime
	if c.req.GetBody != nil { // it is in memory
		limit = 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.await(c.ctx, limit, func() bool { return c.inputErr != nil || len(c.unsent) > wholeSize })
	r := c.req.Clone(c.req.Context())
	r.Body, r.GetBody, r.ContentLength, r.Close = nil, nil, 0, false
	whole = c.inputErr == io.EOF && len(c.unsent) <= wholeSize
	kind := openParts
	if whole {
		kind, data = openWhole, c.unsent
	} else {
		length := cmp.Or(c.req.ContentLength, -1) // with a body, net/http takes 0 for unknown
		r.Header.Set(lengthHeader, strconv.FormatInt(length, 10))
	}
	if c.run == "" {
		r.Header.Set(Header, kind)
		return r, data, whole
	}
	r.Header.Set(Header, follows)
	r.Header.Set(openHeader, kind)
	r.Header.Set(idHeader, c.chosenID)
	r.Header.Set(knownHeader, c.run)
	if query := r.URL.RawQuery; len(query) > maxURLQuery {
		r.Header.Set(queryHeader, strconv.Itoa(len(query)))
		r.URL.RawQuery, data = "", append([]byte(query), data...)
		if r.Method == http.MethodGet {
			r.Method = http.MethodPost
			r.Header.Set(methodHeader, http.MethodGet)
		}
	}
	return r, data, whole
}

// readOpening returns the call that an opening request describes, and the request for its handler.
func (s *Server) readOpening(r *http.Request) (*call, *http.Request, error) {
	kind, id, repeats := r.Header.Get(Header), rand.Text(), r.Header.Get(openHeader) != ""
	if repeats {
		kind, id = r.Header.Get(openHeader), r.Header.Get(idHeader)
	}
	queryLength, err := strconv.Atoi(cmp.Or(r.Header.Get(queryHeader), "0"))
	if err != nil || queryLength < 0 || queryLength > maxQuery {
		return nil, nil, fmt.Errorf("the parameters of a request can have at most %d KiB", maxQuery>>10)
	}
	data, err := readPiece(r, int64(queryLength+wholeSize))
	length := int64(len(data) - queryLength)
	if err == nil && kind != openWhole {
		length, err = strconv.ParseInt(r.Header.Get(lengthHeader), 10, 64)
	}
	if err != nil || length < -1 || len(data) < queryLength || len(id) < minID || len(id) > maxID {
		return nil, nil, errors.New("the opening request is malformed")
	}
	c := newCall(s.clock, r)
	c.server, c.id, c.repeats = s, id, repeats
	c.in, c.inEnded, c.received, c.length = data[queryLength:], kind == openWhole, int64(len(data)-queryLength), length
	inner := r.Clone(context.WithValue(c.ctx, callKey{}, c))
	inner.Body, inner.ContentLength = io.NopCloser(c), length
	if queryLength > 0 {
		inner.URL.RawQuery = string(data[:queryLength])
	}
	if r.Method == http.MethodPost && r.Header.Get(methodHeader) == http.MethodGet {
		inner.Method = http.MethodGet
	}
	return c, inner, nil
}

func setBody(r *http.Request, data []byte) {
	if len(data) > 0 {
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil }
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(data)), int64(len(data))
	}
}
