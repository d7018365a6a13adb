package decode

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// parameterPrefixes name the parameters. Each prefix has its own range of numbers.
var parameterPrefixes = []string{"MQIA", "MQIACF", "MQIACH", "MQIAMO", "MQIAMO64", "MQCA", "MQCACF", "MQCACH", "MQCAMO", "MQBACF", "MQGACF"}

// parameterConstants gives the prefix of the names for the values of a parameter.
var parameterConstants = map[int32]string{
	mqi.MQIACF_REASON_QUALIFIER: "MQRQ", mqi.MQIA_APPL_TYPE: "MQAT", mqi.MQIACF_EVENT_APPL_TYPE: "MQAT", mqi.MQIACF_OBJECT_TYPE: "MQOT",
	mqi.MQIACF_COMMAND: "MQCMD", mqi.MQIACF_EVENT_ORIGIN: "MQEVO", mqi.MQIA_Q_TYPE: "MQQT", mqi.MQIACH_CHANNEL_TYPE: "MQCHT",
	mqi.MQIA_DEFINITION_TYPE: "MQQDT", mqi.MQIA_DEF_PERSISTENCE: "MQPER", mqi.MQIA_USAGE: "MQUS",
}

func pcf(m *mqi.CFMsg) Fields {
	return Fields{{"Type", number(int64(m.Type), "MQCFT")}, {"Command", Command(m)}, {"Reason", reason(int32(m.Reason))},
		{"Parameters", Parameters(m.Params)}}
}

// Command names the command of a PCF message.
func Command(m *mqi.CFMsg) Constant { return Constant{mqi.Name("MQCMD", m.Command), m.Command} }

// Parameters names PCF parameters in words: MQCA_Q_MGR_NAME is QueueMgrName.
func Parameters(params []mqi.CFParam) Fields {
	fields := Fields{}
	for i := range params {
		p := &params[i]
		value := parameterValue(p)
		if p.Op != 0 {
			value = Fields{{"Operator", number(int64(p.Op), "MQCFOP")}, {"Value", value}}
		}
		fields = append(fields, Field{parameterName(p.ID), value})
	}
	return fields
}

func parameterName(id int32) string {
	if constant, ok := named(id, parameterPrefixes...); ok {
		return strings.ReplaceAll(Words(constant), " ", "")
	}
	return fmt.Sprintf("Parameter%d", id)
}

func parameterValue(p *mqi.CFParam) any {
	switch p.Type {
	case mqi.MQCFT_GROUP:
		return Parameters(p.Params)
	case mqi.MQCFT_INTEGER, mqi.MQCFT_INTEGER64, mqi.MQCFT_INTEGER_FILTER:
		return number(p.Int(), parameterConstants[p.ID])
	case mqi.MQCFT_INTEGER_LIST, mqi.MQCFT_INTEGER64_LIST:
		return append([]int64{}, p.Ints...)
	case mqi.MQCFT_STRING, mqi.MQCFT_STRING_FILTER:
		return trim(p.Text())
	case mqi.MQCFT_STRING_LIST:
		list := []string{}
		for _, s := range p.Strings {
			list = append(list, trim(s))
		}
		return list
	}
	return fmt.Sprintf("%X", p.Bytes)
}

// Words spells a constant without its prefix: MQRC_Q_FULL is "Queue Full".
func Words(constant string) string {
	words := strings.FieldsFunc(constant, func(r rune) bool { return r == '_' })[1:]
	for i, w := range words {
		if words[i] = w[:1] + strings.ToLower(w[1:]); w == "Q" {
			words[i] = "Queue"
		}
	}
	return strings.Join(words, " ")
}
