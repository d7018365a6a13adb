package command

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// CheckFilter refuses a WHERE that makes no sense for its attribute.
func CheckFilter(c *attr.Command) *attr.Reply {
	f := c.Where
	if f == nil {
		return nil
	}
	if f.Attr != nil && !filterFits(f) {
		return Failed(mqi.MQRCCF_FILTER_ERROR, MsgBadFilter, f.Key+" "+f.Op+" "+f.Val)
	}
	return nil
}

// filterFits reports whether the operator of a WHERE can be used with its attribute's type.
func filterFits(f *attr.Filter) bool {
	if f.Attr.Name == "UNCOM" { // PCF passes 0 and 1 as NO and YES
		return orderOp(f.Op)
	}
	switch f.Attr.Type {
	case attr.TListName, attr.TListString, attr.TListEnum:
		switch f.Op {
		case "CT", "EX", "CTG", "EXG":
			return true
		}
		// A list that holds one value is compared as a whole (USERLIST, NAMES of one).
		return f.Op == "EQ" || f.Op == "NE" || f.Op == "LK" || f.Op == "NL"
	case attr.TEnum, attr.TFlag:
		return f.Op == "EQ" || f.Op == "NE"
	case attr.TInt:
		if _, err := strconv.ParseInt(f.Val, 10, 64); err != nil {
			return false
		}
		return orderOp(f.Op)
	case attr.TIntOrEnum:
		if _, err := strconv.ParseInt(f.Val, 10, 64); err != nil {
			return f.Op == "EQ" || f.Op == "NE"
		}
		return orderOp(f.Op)
	case attr.TGroup:
		return false
	}
	return orderOp(f.Op) || f.Op == "LK" || f.Op == "NL"
}

func orderOp(op string) bool {
	switch op {
	case "LT", "GT", "EQ", "NE", "LE", "GE":
		return true
	}
	return false
}

// FilterMatches evaluates a WHERE on one value in its canonical text.
func FilterMatches(f *attr.Filter, a *attr.Attr, v string) bool {
	switch f.Op {
	case "LK":
		return objdef.Generic(f.Val, v)
	case "NL":
		return !objdef.Generic(f.Val, v)
	case "CT":
		return anyItem(v, func(s string) bool { return s == f.Val })
	case "EX":
		return !anyItem(v, func(s string) bool { return s == f.Val })
	case "CTG":
		return anyItem(v, func(s string) bool { return objdef.Generic(f.Val, s) })
	case "EXG":
		return !anyItem(v, func(s string) bool { return objdef.Generic(f.Val, s) })
	}
	if a.Name == "UNCOM" {
		return UncommittedMatches(f.Op, f.Val, v)
	}
	if a.Type == attr.TFlag {
		return holds(f.Op, compareText(v, flagText(f.Val, a)))
	}
	if a.Type != attr.TInt && a.Type != attr.TIntOrEnum {
		return holds(f.Op, compareText(v, f.Val))
	}
	x, err1 := strconv.ParseInt(v, 10, 64)
	y, err2 := strconv.ParseInt(f.Val, 10, 64)
	switch {
	case err1 == nil && err2 == nil:
		switch {
		case x < y:
			return holds(f.Op, -1)
		case x > y:
			return holds(f.Op, 1)
		}
		return holds(f.Op, 0)
	case (err1 == nil) != (err2 == nil):
		return f.Op == "NE" // a number is never a word
	}
	return holds(f.Op, compareText(v, f.Val))
}

// UncommittedMatches compares a value of UNCOM. NO is 0, and YES equals every other number.
func UncommittedMatches(op, wanted, value string) bool {
	number := func(text string) int {
		if text == "YES" {
			return 1
		}
		n, _ := strconv.Atoi(text)
		return n
	}
	n := number(value)
	if wanted == "YES" && (op == "EQ" || op == "NE") {
		n = min(n, 1)
	}
	return holds(op, cmp.Compare(n, number(wanted)))
}

// flagText takes SHARE, NOSHARE, YES and NO to the canonical YES and NO.
func flagText(s string, a *attr.Attr) string {
	switch s {
	case a.Name:
		return "YES"
	case "NO" + a.Name:
		return "NO"
	}
	return s
}

func compareText(a, b string) int {
	return strings.Compare(strings.TrimRight(a, " "), strings.TrimRight(b, " "))
}

func holds(op string, c int) bool {
	switch op {
	case "LT":
		return c < 0
	case "GT":
		return c > 0
	case "EQ":
		return c == 0
	case "NE":
		return c != 0
	case "LE":
		return c <= 0
	case "GE":
		return c >= 0
	}
	return false
}

func anyItem(list string, f func(string) bool) bool {
	for _, s := range objdef.Items(list) {
		if f(s) {
			return true
		}
	}
	return false
}

func WhereHolds(c *attr.Command, d *objdef.Def) bool {
	f := c.Where
	if f == nil {
		return true
	}
	i, ok := d.Schema.Index(f.Key)
	return ok && FilterMatches(f, &d.Schema.Attrs[i], d.Val(i))
}
