package main

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
)

// tableReply is the JSON reply to one command, with its objects as the rows of a grid.
type tableReply struct {
	command string
	text    []string
	cells   grid
	rows    int
	readers map[string]*cellReader // by the name in JSON
}

// readTableReply reads the next reply as it arrives. It returns io.EOF after the last.
func readTableReply(in *jsontext.Decoder) (*tableReply, error) {
	r := &tableReply{cells: grid{}, readers: map[string]*cellReader{}}
	return r, readMembers(in, func(name []byte) error {
		switch string(name) {
		case `"command"`:
			return json.UnmarshalDecode(in, &r.command)
		case `"text"`:
			return json.UnmarshalDecode(in, &r.text)
		case `"objects"`:
			return readItems(in, '[', ']', func() error { return r.readRow(in) })
		}
		return in.SkipValue()
	})
}

func (r *tableReply) readRow(in *jsontext.Decoder) error {
	row := r.rows
	r.rows++
	return readMembers(in, func(name []byte) error {
		reader := r.readers[string(name)]
		if reader == nil {
			key := strings.Trim(string(name), `"`) // a keyword has no escapes
			reader = &cellReader{column: r.cells.add(key), isFlag: isFlag(strings.ToUpper(key))}
			r.readers[string(name)] = reader
		}
		return reader.read(in, row)
	})
}

// cellReader fills a column. It decodes a value only if that differs from the last.
type cellReader struct {
	column *column
	isFlag bool
	last   jsontext.Value
	text   string // of last
}

func (c *cellReader) read(in *jsontext.Decoder, row int) error {
	raw, err := in.ReadValue()
	if err == nil && !bytes.Equal(raw, c.last) {
		c.last = append(c.last[:0], raw...)
		c.text, err = c.decode(raw)
	}
	c.column.set(row, c.text)
	return err
}

func (c *cellReader) decode(raw jsontext.Value) (string, error) {
	if raw.Kind() == '0' {
		return string(raw), nil
	}
	var value any
	err := json.Unmarshal(raw, &value)
	if c.isFlag && (value == "yes" || value == "no") { // JSON has only these keywords in lower case
		return strings.ToUpper(cellText(value)), err
	}
	return cellText(value), err
}

// readMembers calls readValue for each member of an object. The name is quoted, and valid until the next read.
func readMembers(in *jsontext.Decoder, readValue func(name []byte) error) error {
	return readItems(in, '{', '}', func() error {
		name, err := in.ReadValue()
		if err != nil {
			return err
		}
		return readValue(name)
	})
}

// readItems calls readItem until the next array or object ends.
func readItems(in *jsontext.Decoder, begin, end jsontext.Kind, readItem func() error) error {
	token, err := in.ReadToken()
	if err == nil && token.Kind() != begin {
		return fmt.Errorf("the reply has %v in place of %v", token.Kind(), begin)
	}
	for err == nil && in.PeekKind() != end {
		err = readItem()
	}
	if err == nil {
		_, err = in.ReadToken()
	}
	return err
}
