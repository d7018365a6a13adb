package esql

import "math"

// Bitwise, logarithmic and trigonometric functions.

func init() {
	registerBitwise("BITAND", func(a, b int64) int64 { return a & b })
	registerBitwise("BITOR", func(a, b int64) int64 { return a | b })
	registerBitwise("BITXOR", func(a, b int64) int64 { return a ^ b })
	register("BITNOT", "BITNOT(n)", 1, 1, func(_ *machine, a []Value) (Value, error) {
		if a[0].kind != Integer {
			return Value{}, wrongArg("BITNOT", a[0], "an INTEGER")
		}
		return Int(^a[0].n), nil
	})
	for name, f := range map[string]func(float64) float64{
		"LN": math.Log, "LOG": math.Log, "LOG10": log10, "EXP": math.Exp,
		"SIN": math.Sin, "COS": math.Cos, "TAN": math.Tan, "ASIN": math.Asin, "ACOS": math.Acos, "ATAN": math.Atan,
		"SINH": math.Sinh, "COSH": math.Cosh, "TANH": math.Tanh,
		"COT":     func(x float64) float64 { return 1 / math.Tan(x) },
		"DEGREES": func(x float64) float64 { return x * 180 / math.Pi },
		"RADIANS": func(x float64) float64 { return x * math.Pi / 180 },
	} {
		registerFloat(name, "(n)", 1, func(a []Value) float64 { return f(toFloat(a[0])) })
	}
	registerFloat("ATAN2", "(y, x)", 2, func(a []Value) float64 { return math.Atan2(toFloat(a[0]), toFloat(a[1])) })
}

// log10 is exact for powers of ten, where math.Log10 can fall just short.
func log10(x float64) float64 {
	result := math.Log10(x)
	if whole := math.Round(result); x > 0 && math.Pow(10, whole) == x {
		return whole
	}
	return result
}

func registerBitwise(name string, op func(a, b int64) int64) {
	register(name, name+"(a, b, …)", 2, maxDepth, func(_ *machine, a []Value) (Value, error) {
		result := a[0].n
		for i, v := range a {
			if v.kind != Integer {
				return Value{}, wrongArg(name, v, "an INTEGER")
			}
			if i > 0 {
				result = op(result, v.n)
			}
		}
		return Int(result), nil
	})
}

func registerFloat(name, params string, count int, f func([]Value) float64) {
	register(name, name+params, count, count, func(_ *machine, a []Value) (Value, error) {
		for _, v := range a {
			if !v.kind.isNumber() {
				return Value{}, wrongArg(name, v, "a number")
			}
		}
		result := f(a)
		if math.IsNaN(result) || math.IsInf(result, 0) {
			return Value{}, fail(0, "%s: %s is out of range", name, a[0])
		}
		return Double(result), nil
	})
}
