package qmgr

// Definitions returns the definitions in effect for the objects that List finds.
func (m *Manager) Definitions(pattern string, class Class) []*Def {
	var defs []*Def
	for _, o := range m.List(pattern, class) {
		if d := o.Def(); d != nil {
			defs = append(defs, d)
		}
	}
	return defs
}
