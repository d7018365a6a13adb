package flowimport

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
)

const maxName = 48

// notInName also excludes "/" and "%", so that an object name is a safe file name.
var notInName = lazy.Regexp(`[^A-Za-z0-9._]+`)

// objectName turns a label into an MQ object name. A long one is cut and ends in a checksum of the label.
func objectName(label string) string {
	name := cmp.Or(strings.Trim(notInName().ReplaceAllString(label, "_"), "._"), "unnamed")
	if len(name) > maxName {
		return fmt.Sprintf("%s_%08x", name[:maxName-9], crc32.ChecksumIEEE([]byte(label)))
	}
	return name
}

// tail shortens a label for DESCR. It keeps the end, which objectName drops.
func tail(label string, size int) string {
	const omitted = "..."
	if len(label) <= size {
		return label
	}
	return omitted + strings.TrimLeft(strings.ToValidUTF8(label[len(label)-size+len(omitted):], ""), ".")
}

// describe gives a FLOW or ESQL object whose name is shortened the end of its file's path as DESCR.
func describe(attrs properties, name string, f *file) properties {
	if graph.IsShortened(name) {
		attrs["DESCR"] = tail(printable(f.pathInProject()), maxDescr)
	}
	return attrs
}

// namer hands out object names that differ in more than case.
type namer map[string]int

func (used namer) name(label string) string {
	base := objectName(label)
	name := base
	for used[strings.ToUpper(name)] > 0 {
		used[strings.ToUpper(base)]++
		name = objectName(fmt.Sprintf("%s_%d", base, used[strings.ToUpper(base)]))
	}
	used[strings.ToUpper(name)] = 1
	return name
}
