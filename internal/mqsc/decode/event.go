package decode

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// EventData is Parameters in the form of amqsevt's JSON: enumerations are words, and a group that can repeat is always an array.
func EventData(params []mqi.CFParam) Fields {
	fields, groups := Fields{}, map[int32][]Fields{}
	for i := range params {
		p := &params[i]
		if p.Type == mqi.MQCFT_GROUP && p.ID != mqi.MQGACF_COMMAND_CONTEXT && p.ID != mqi.MQGACF_COMMAND_DATA {
			groups[p.ID] = append(groups[p.ID], EventData(p.Params))
		} else {
			fields = append(fields, Field{parameterName(p.ID), eventValue(p)})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		fields = append(fields, Field{parameterName(id), groups[id]})
	}
	return fields
}

func eventValue(p *mqi.CFParam) any {
	switch p.Type {
	case mqi.MQCFT_GROUP:
		return EventData(p.Params)
	case mqi.MQCFT_INTEGER:
		return enumerationWords(p.ID, p.Int())
	case mqi.MQCFT_INTEGER_LIST:
		list := []any{}
		for _, n := range p.Ints {
			list = append(list, enumerationWords(p.ID, n))
		}
		return list
	}
	return Parameters([]mqi.CFParam{*p})[0].Value
}

// enumerationWords returns the value itself if it has no name.
func enumerationWords(id int32, value int64) any {
	prefix := parameterConstants[id]
	if id == mqi.MQIACF_AUTH_REC_TYPE {
		prefix = "MQOT"
	}
	if prefix == "MQAT" && value == mqi.MQAT_UNIX { // MQAT_AIX has the same value
		return "Unix"
	}
	if constant, ok := number(value, prefix).(Constant); ok {
		return Words(constant.Name)
	}
	if constant, ok := attributeConstants()[[2]int32{id, int32(value)}]; ok {
		return Words(constant)
	}
	return value
}

// attributeConstants names the values of enumerated attributes, by parameter and value.
var attributeConstants = sync.OnceValue(func() map[[2]int32]string {
	names := map[[2]int32]string{}
	for _, kind := range attr.Kinds() {
		schema, _ := attr.SchemaOf(kind)
		for i := range schema.Attrs {
			a := &schema.Attrs[i]
			for _, e := range a.Enum {
				if e.HasNum && a.Type != attr.TIntOrEnum && strings.Contains(e.Const, "_") {
					names[[2]int32{a.ID, e.Num}] = e.Const
				}
			}
		}
	}
	return names
})
