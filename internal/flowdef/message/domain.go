package message

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql/domain"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

var bodies = domain.Set{Charsets: Charsets{}}

// Domain finds the parser for PARSE and ASBITSTREAM. The root of a message has the domain "".
func Domain(name string) (esql.Domain, bool) {
	switch name {
	case "MQMD":
		return mdParser{}, true
	case "MQRFH2", "MQRFH2C", "MQDLH":
		return headerParser(name), true
	case "":
		return rootParser{}, true
	}
	return bodies.Domain(name)
}

func codingOf(o esql.ParseOptions) mqi.Coding {
	return mqi.Coding{Encoding: cmp.Or(int32(o.Encoding), mqi.MQENC_NATIVE), CCSID: cmp.Or(int32(o.CCSID), utf8CCSID)}
}

type mdParser struct{}

func (mdParser) Parse(n *esql.Node, data []byte, o esql.ParseOptions) error {
	md, _, err := mqi.ParseMD(data, codingOf(o))
	if err == nil {
		appendMD(n, &md)
	}
	return err
}

func (mdParser) Serialize(n *esql.Node, o esql.ParseOptions) ([]byte, error) {
	md := mqi.DefaultMD()
	md.Version = mqi.MQMD_VERSION_2
	if err := readMD(n, &md, o); err != nil {
		return nil, err
	}
	return mqi.AppendMD(nil, &md, codingOf(o))
}

// rootParser writes a whole message: its MQMD, then its data.
type rootParser struct{}

func (rootParser) Parse(*esql.Node, []byte, esql.ParseOptions) error {
	return errors.New("the field belongs to no domain; add a DOMAIN clause")
}

func (rootParser) Serialize(n *esql.Node, o esql.ParseOptions) ([]byte, error) {
	m, err := Serialize(n, o)
	if err != nil {
		return nil, err
	}
	md, err := mqi.AppendMD(nil, &m.MD, codingOf(o))
	return append(md, m.Data...), err
}

// Charsets gives ESQL the queue manager's code pages.
type Charsets struct{}

// Encode implements esql.Charsets.
func (c Charsets) Encode(ccsid int64, s string) ([]byte, error) {
	charset, ok := mqi.LookupCharset(int32(ccsid), mqi.MQENC_NATIVE)
	if !ok {
		return nil, fmt.Errorf("CCSID %d is not supported", ccsid)
	}
	b := charset.Append(nil, s)
	if back, _ := charset.Decode(b); back != s {
		return nil, fmt.Errorf("the text has characters that CCSID %d lacks", ccsid)
	}
	return b, nil
}

// Decode implements esql.Charsets.
func (Charsets) Decode(ccsid int64, b []byte) (string, error) {
	charset, ok := mqi.LookupCharset(int32(ccsid), mqi.MQENC_NATIVE)
	if !ok {
		return "", fmt.Errorf("CCSID %d is not supported", ccsid)
	}
	s, ok := charset.Decode(b)
	if !ok {
		return "", fmt.Errorf("the data is not valid in CCSID %d", ccsid)
	}
	return s, nil
}
