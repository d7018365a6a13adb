package selector

import "strings"

// sourcesOf returns the full names of the properties that Message may read for the identifiers. Folder usr is implied.
func sourcesOf(idents []string) (sources []string) {
	for _, name := range idents {
		if header, ok := strings.CutPrefix(name, amqpPrefix); ok && amqpHeaders[header] != nil {
			name, sources = header, append(sources, AMQPSections)
		}
		if strings.Contains(name, ".") {
			sources = append(sources, name)
		}
		for property, alias := range folderNames {
			if alias == name {
				sources = append(sources, property)
			}
		}
	}
	return sources
}

// Reads reports whether the properties in an MQRFH2 folder can affect the selector's value.
func (s *Selector) Reads(folder string) bool {
	for _, name := range s.sources {
		if rest, ok := strings.CutPrefix(name, folder); ok && strings.HasPrefix(rest, ".") {
			return true
		}
	}
	return folder == "usr"
}
