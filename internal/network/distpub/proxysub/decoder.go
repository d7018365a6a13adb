package proxysub

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
)

// Limits of what a Decoder remembers.
const (
	maxRoutes      = 256
	maxRouteHeader = 1024 // bytes
)

// Decoder is Decode for a stream of messages. The headers of the publications on one route differ only in their entry number, so it
// parses each route's header once. The zero value is ready to use. It is not safe for concurrent use.
type Decoder struct {
	routes map[string]decodedPublication // by the header without its number
}

type decodedPublication struct {
	message     Message
	publication Publication
}

// Decode reads and validates a message. The caller must not change the elements of a publication's path.
func (d *Decoder) Decode(data []byte) (m *Message, payload []byte, err error) {
	header, _, complete := bytes.Cut(data[:min(len(data), maxRouteHeader)], []byte("\n"))
	if !complete || !bytes.HasSuffix(header, []byte("}}")) {
		return Decode(data)
	}
	route, number := cutNumber(header)
	if known, ok := d.routes[string(route)]; ok {
		known.message.Publication = &known.publication
		known.publication.Number = cmp.Or(number, known.publication.Number)
		return &known.message, data[len(header)+1:], nil
	}
	m, payload, err = Decode(data)
	if err == nil && m.Publication != nil && bytes.Count(header, []byte("{")) == 2 { // with a third object, the number could be its field
		if d.routes == nil || len(d.routes) >= maxRoutes {
			d.routes = map[string]decodedPublication{}
		}
		m.Publication.Path = slices.Clip(m.Publication.Path)
		d.routes[string(route)] = decodedPublication{*m, *m.Publication}
	}
	return m, payload, err
}

// cutNumber splits a header that ends with a valid entry number and two braces. It returns any other whole, with 0.
func cutNumber(header []byte) (route []byte, number uint64) {
	route = header[:bytes.LastIndexByte(header, ':')+1]
	if !bytes.HasSuffix(route, []byte(`,"number":`)) {
		return header, 0
	}
	digits := header[len(route) : len(header)-2]
	number, err := strconv.ParseUint(string(digits), 10, 64)
	if err != nil || digits[0] == '0' {
		return header, 0
	}
	return route, number
}
