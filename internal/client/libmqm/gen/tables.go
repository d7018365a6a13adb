package main

import (
	"cmp"
	_ "embed" // for the tables
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

var (
	//go:embed constants.tsv
	extraConstants string
	//go:embed headers.txt
	headersTable string
	//go:embed calls.txt
	callsTable string
)

// model is the content of the tables.
type model struct {
	constants  map[string]any // an int, a string or a byte
	names      []string       // of the constants, sorted
	headers    map[string]string
	structures []*structure // each after those that it refers to
	clientConn *structure   // MQCD with the initial values for a client
}

func load() (*model, error) {
	m := &model{constants: map[string]any{}, headers: map[string]string{}}
	for _, row := range rows(mqi.ConstantsTable()+extraConstants, "\t") {
		if err := m.addConstant(row[0], row[1]); err != nil {
			return nil, fmt.Errorf("constant %s: %w", row[0], err)
		}
	}
	m.names = slices.Sorted(maps.Keys(m.constants))
	for _, row := range rows(headersTable, " ") {
		for _, prefix := range row[1:] {
			m.headers[prefix] = row[0]
		}
	}
	err := m.addStructures(abi.Table)
	if err == nil {
		m.clientConn, err = m.variant(m.structure("MQCD"), "ChannelType=MQCHT_CLNTCONN,TransportType=MQXPT_TCP,HeartbeatInterval=1,"+
			"HdrCompList=MQCOMPRESS_NOT_AVAILABLE,MsgCompList=MQCOMPRESS_NOT_AVAILABLE")
	}
	return m, err
}

// rows splits a table into lines and columns, without comments and empty lines.
func rows(table, separator string) (all [][]string) {
	for line := range strings.SplitSeq(table, "\n") {
		if line != "" && line[0] != '#' {
			all = append(all, strings.Split(line, separator))
		}
	}
	return all
}

func (m *model) addConstant(name, value string) (err error) {
	switch form, argument, _ := strings.Cut(value, " "); {
	case form == "zeros":
		var n int
		n, err = strconv.Atoi(argument)
		m.constants[name] = strings.Repeat("\x00", n)
	case form == "word":
		m.constants[name], m.constants[name+"_B"] = argument, " "+argument+" "
		m.headers[name], m.headers[name+"_B"] = "cmqpsc.h", "cmqpsc.h"
	case form == "tag":
		m.constants[name], m.constants[name+"_B"], m.constants[name+"_E"] = argument, "<"+argument+">", "</"+argument+">"
	case value[0] == '\'':
		var r rune
		r, _, _, err = strconv.UnquoteChar(value[1:], '\'')
		m.constants[name] = byte(r)
	case value[0] == '"':
		value, err = strconv.Unquote(value)
		if prefix(name) == "MQFMT" {
			value = fmt.Sprintf("%-8s", value)
		}
		m.constants[name] = value
	default:
		m.constants[name], err = strconv.Atoi(value)
	}
	return err
}

func prefix(name string) string {
	p, _, _ := strings.Cut(name, "_")
	return p
}

// header returns the C header that has a constant or structure.
func (m *model) header(name string) string {
	return cmp.Or(m.headers[name], m.headers[prefix(name)], "cmqc.h")
}
