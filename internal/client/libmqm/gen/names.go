package main

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// subgroups are the longer prefixes that have a name function of their own.
var subgroups = strings.Fields(`
	MQADOPT_CHECK MQADOPT_TYPE MQBNO_BALTYPE MQBNO_OPTIONS MQBNO_TIMEOUT MQCFO_REFRESH MQCFO_REMOVE MQCSRV_CONVERT MQCSRV_DLQ
	MQIAMO_MONITOR_FLAGS MQLDAP_AUTHORMD MQLDAP_NESTGRP MQMLP_ENCRYPTION MQMLP_SIGN MQMLP_TOLERATE MQOTEL_PCTL MQOTEL_TRACE
	MQQA_BACKOUT MQQA_GET MQQA_PUT MQSEL_ALL MQSEL_ANY MQSVC_CONTROL MQSVC_STATUS MQSVC_TYPE MQS_AVAIL MQS_EXPANDST MQS_OPENMODE
	MQS_STATUS MQTA_PROXY MQTA_PUB MQTA_SUB MQUSAGE_DS MQUSAGE_EXPAND MQUSAGE_PS MQUSAGE_SMDS MQ_CERT MQ_HTTPSCERTREV
	MQ_HTTPSCERTVAL MQ_MQTT MQ_SUITE`)

// irregularGroups are the name functions whose constants do not start with the function's prefix.
var irregularGroups = map[string]*regexp.Regexp{
	"MQIAMO_MONITOR_DATATYPE": regexp.MustCompile(`^MQIAMO_MONITOR_(UNIT|DELTA|LSN|TIMESTAMP|HUNDREDTHS|PERCENT|MICROSEC|[KMG]B)$`),
	"MQMON_AVAILABILITY":      regexp.MustCompile(`^MQMON_NOT_AVAILABLE$`),
	"MQMON_OVERRIDE":          regexp.MustCompile(`^MQMON_(DIS|EN)ABLED$`),
	"MQQA_SHAREABLE":          regexp.MustCompile(`^MQQA_(NOT_)?SHAREABLE$`),
	"MQSUB_DURABILITY":        regexp.MustCompile(`^MQSUB_DURABLE_(ALL|YES|NO)$`),
}

// preferred wins where a number has several names. Otherwise the first in alphabetical order does.
var preferred = strings.Fields(`
	MQAT_NSK MQAT_QMGR_PUBLISH MQAT_UNIX MQAT_ZOS MQCBO_NONE MQCMHO_NONE MQCNO_SHARED_BINDING MQCO_NONE MQDCC_SOURCE_ENC_NORMAL
	MQDCC_SOURCE_ENC_REVERSED MQDCC_TARGET_ENC_NORMAL MQDCC_TARGET_ENC_REVERSED MQDMPO_NONE MQDSB_1M MQENC_REVERSED
	MQIACF_QUIESCE MQIACH_CURRENT_SEQ_NUMBER MQIACH_LAST_SEQ_NUMBER MQIEPF_NONE MQIMPO_NONE MQIT_MSG_ID MQOO_READ_AHEAD_AS_Q_DEF
	MQPL_UNIX MQPL_ZOS MQPMO_RETAIN MQQSO_YES MQRCCF_QUIESCE_VALUE_ERROR MQRC_STORAGE_MEDIUM_FULL MQRO_NONE`)

// marker matches the limits of ranges and the versions and lengths of structures, which no name function returns.
var marker = regexp.MustCompile(`^MQ(BA|CA|GA|HA|IA|OA|UA)[A-Z0-9]*_(FIRST|LAST|LAST_USED)$|_(APPL|SYSTEM|USER|IMS|REASON)_(FIRST|LAST)$|` +
	`^[^_]+_((VERSION|LENGTH)_\d+|CURRENT_(VERSION|LENGTH|LEVEL))$`)

// group returns the prefix of the function that names a constant.
func group(name string) string {
	for g, members := range irregularGroups {
		if members.MatchString(name) {
			return g
		}
	}
	for _, g := range subgroups {
		if strings.HasPrefix(name, g+"_") {
			return g
		}
	}
	return prefix(name)
}

// cNames returns the body of cmqstrc.h.
func (m *model) cNames() string {
	var integers []string
	groups := map[string]map[int]string{}
	for _, name := range m.names {
		value, ok := m.constants[name].(int)
		if !ok {
			continue
		}
		integers = append(integers, name)
		g := group(name)
		if g == "MQ" || marker.MatchString(name) {
			continue
		}
		if groups[g] == nil {
			groups[g] = map[int]string{}
		}
		if groups[g][value] == "" || slices.Contains(preferred, name) {
			groups[g][value] = name
		}
	}

	var b strings.Builder
	b.WriteString("/* Each function returns \"\" for an unknown number. The definitions are weak, so that any number of a program's\n" +
		"   files can include this one. */\n")
	for _, g := range slices.Sorted(maps.Keys(groups)) {
		fmt.Fprintf(&b, "\n__attribute__((weak)) char *%s_STR(MQLONG value) {\n    switch (value) {\n", g)
		for _, value := range slices.Sorted(maps.Keys(groups[g])) {
			fmt.Fprintf(&b, "    case %d: return (char *)%q;\n", value, groups[g][value])
		}
		b.WriteString("    default: return (char *)\"\";\n    }\n}\n")
	}
	m.cIndex(&b, "MQI_BY_NAME_STR", integers)
	slices.SortStableFunc(integers, func(x, y string) int { return cmp.Compare(m.constants[x].(int), m.constants[y].(int)) })
	m.cIndex(&b, "MQI_BY_VALUE_STR", integers)
	return b.String()
}

// cIndex writes an array of constants that ends with an empty name.
func (m *model) cIndex(b *strings.Builder, array string, names []string) {
	fmt.Fprintf(b, "\nstruct %s {\n    char *name;\n    MQLONG value;\n};\n__attribute__((weak)) struct %[1]s %[1]s[] = {\n", array)
	for _, name := range names {
		fmt.Fprintf(b, "    {(char *)%q, %d},\n", name, m.constants[name])
	}
	b.WriteString("    {(char *)\"\", 0}};\n")
}
