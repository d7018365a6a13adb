package esql

import "slices"

// A REFERENCE parameter can be given a value or a scalar variable. It then points to a field of its own, which holds that value
// during the call. If the routine changes the field, the variable takes the new value when the call ends.

func (m *machine) referToScalar(x expr, to *variable) error {
	v, err := x.eval(m)
	if err != nil {
		return err
	}
	field := &Node{Type: TypeNameValue, value: v}
	if source, ok := x.(*path); ok {
		field.Name = source.v.name
	}
	*to = variable{v: v, node: field, moved: true, row: true}
	return m.adopt(field)
}

// scalarsAmong copies the arguments of a call, if any is such a field. The routine may move its references.
func scalarsAmong(args []variable) []variable {
	if !slices.ContainsFunc(args, func(a variable) bool { return a.row }) {
		return nil
	}
	return slices.Clone(args)
}

func (m *machine) storeScalars(c *userCall, args []variable) error {
	for i, a := range args {
		target, isVariable := c.args[i].(*path)
		if !a.row || !isVariable || a.node.value == a.v {
			continue
		}
		if target.v.frozen {
			return fail(0, "%s is CONSTANT, and %s changed it through a REFERENCE", target.v.name, c.routine.name)
		}
		if err := m.assign(target.v, a.node.value); err != nil {
			return err
		}
	}
	return nil
}

func (m *machine) releaseScalars(args []variable) {
	for _, a := range args {
		if a.row {
			m.disown(a.node)
		}
	}
}
