package domain

// binding is a prefix that stands for a namespace; "" is the default one.
type binding struct {
	prefix, uri string
	hides       int // position of the outer binding of the prefix, or 0
	hidden      bool
}

// scope holds the namespace declarations around an element, outermost first.
type scope struct {
	bindings []binding
	current  map[string]int // positions by prefix, counted from 1
}

func (s *scope) uriOf(prefix string) string {
	if at := s.current[prefix]; at > 0 {
		return s.bindings[at-1].uri
	}
	return ""
}

func (s *scope) bind(prefix, uri string) {
	if s.current == nil {
		s.current = map[string]int{}
	}
	outer := s.current[prefix]
	if outer > 0 {
		s.bindings[outer-1].hidden = true
	}
	s.bindings = append(s.bindings, binding{prefix: prefix, uri: uri, hides: outer})
	s.current[prefix] = len(s.bindings)
}

// truncate keeps the first count bindings.
func (s *scope) truncate(count int) {
	for i := len(s.bindings) - 1; i >= count; i-- {
		if b := s.bindings[i]; b.hides > 0 {
			s.current[b.prefix], s.bindings[b.hides-1].hidden = b.hides, false
		} else {
			delete(s.current, b.prefix)
		}
	}
	s.bindings = s.bindings[:count]
}
