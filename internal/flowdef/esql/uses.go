package esql

// FilesOf returns the names of the files that define some modules, and of all files whose routines and variables those use.
func (p *Program) FilesOf(modules []*Module) map[string]bool {
	names, seen := map[string]bool{}, map[*part]bool{}
	var add func(*part)
	add = func(used *part) {
		if seen[used] {
			return
		}
		seen[used] = true
		for _, f := range used.files {
			names[f.name] = true
		}
		for _, next := range used.uses {
			add(next)
		}
	}
	for _, candidate := range p.parts {
		for _, m := range modules {
			if len(candidate.modules[m.src.File]) > 0 {
				add(candidate)
			}
		}
	}
	return names
}
