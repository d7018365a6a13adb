package pubsub

// Lead returns the levels that all matching topics begin with, as a topic string, and whether there are any. WILDCARD(BLOCK) keeps
// publications from the filter only if it is below them.
func (f *Filter) Lead() (topic string, found bool) { return f.keptTopic() }

// Covers reports whether f matches every topic that other matches. It may return false although that is so.
func (f *Filter) Covers(other *Filter) bool {
	switch {
	case !other.wild:
		return f.Match(other.exact)
	case f.scheme == other.scheme && f.text == other.text:
		return true
	case !f.wild, f.scheme != SchemeTopic, other.scheme != SchemeTopic:
		return false
	}
	for i, kind := range f.kind {
		switch {
		case kind == hash:
			return i == len(f.kind)-1
		case i == len(other.kind), other.kind[i] == hash:
			return false
		case kind == literal && (other.kind[i] != literal || other.level[i] != f.level[i]):
			return false
		}
	}
	return len(f.kind) == len(other.kind)
}
