package esql

// difference is the subtraction of two datetimes with an interval qualifier: (a - b) DAY.
type difference struct {
	*binary
	unit unit
}

func (x *difference) eval(m *machine) (Value, error) {
	a, err := x.l.eval(m)
	if err != nil {
		return Value{}, err
	}
	b, err := x.r.eval(m)
	if err != nil || a.IsNull() || b.IsNull() {
		return Value{}, err
	}
	if a.kind != b.kind {
		if a, b, err = together(a, b, &m.zone); err != nil {
			return Value{}, err
		}
	}
	v, err := arith(opSub, a, b)
	if err != nil {
		return Value{}, err
	}
	if x.unit.months() && a.kind.isTime() {
		v = Value{kind: Interval, n: wholeMonths(micros(b), micros(a)), unit: x.unit}
	}
	return castToInterval(v, declType{kind: Interval, unit: x.unit})
}

// wholeMonths counts the complete calendar months between two timestamps.
func wholeMonths(from, to int64) int64 {
	if to < from {
		return -wholeMonths(to, from)
	}
	y1, m1, d1 := civil(floorDiv(from, usDay))
	y2, m2, d2 := civil(floorDiv(to, usDay))
	months := (y2-y1)*12 + m2 - m1
	if d2*usDay+floorMod(to, usDay) < d1*usDay+floorMod(from, usDay) {
		months--
	}
	return months
}
