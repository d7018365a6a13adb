package mqi

import "strings"

// indexFrom is the number of properties from which a map is cheaper than a scan.
const indexFrom = 16

// propIndex finds names in a list of properties. It follows appends; any other change of names discards it.
type propIndex struct {
	first   map[string]int  // position of the first property with a name
	groups  map[string]bool // every prefix of a name that ends before a dot
	covered int
}

// indexed returns the index, brought up to date.
func (p *Props) indexed() *propIndex {
	if p.index == nil {
		p.index = &propIndex{first: map[string]int{}, groups: map[string]bool{}}
	}
	x := p.index
	for ; x.covered < len(p.list); x.covered++ {
		name := p.list[x.covered].Name
		if _, seen := x.first[name]; !seen {
			x.first[name] = x.covered
		}
		for group := groupOf(name); group != "" && !x.groups[group]; group = groupOf(group) {
			x.groups[group] = true
		}
	}
	return x
}

func groupOf(name string) string { return name[:max(strings.LastIndexByte(name, '.'), 0)] }

func (x *propIndex) find(name string) int {
	if at, ok := x.first[name]; ok {
		return at
	}
	return -1
}

func (x *propIndex) mixes(name string) bool {
	for group := groupOf(name); strings.Contains(group, "."); group = groupOf(group) {
		if x.find(group) >= 0 {
			return true
		}
	}
	return x.groups[name]
}
