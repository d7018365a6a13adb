package qmgr

import (
	"errors"
	"reflect"
	"testing"
	"unsafe"

	"github.com/qmgrd/qmgrd/internal/pubsub/retain"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/qmgr/observe"
)

var errLostPut = errors.New("a put failed")

// filledEffects gives every field of effects a value of size n. The first number in the elements of a slice counts up from first.
func filledEffects(t *testing.T, first, n int) (e effects) {
	var fill func(v reflect.Value)
	fill = func(v reflect.Value) {
		v = writable(v)
		switch {
		case v.CanInt():
			v.SetInt(int64(n))
		case v.Kind() == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), n, n))
			for i := range n {
				if !number(v.Index(i), first+i) {
					t.Fatalf("%s has no number by which to tell its elements apart", v.Type())
				}
			}
		case v.Kind() == reflect.Struct:
			for i := range v.NumField() {
				fill(v.Field(i))
			}
		case v.Type() == reflect.TypeFor[error]():
			v.Set(reflect.ValueOf(errLostPut))
		default:
			t.Fatalf("this test cannot fill a field of type %s", v.Type())
		}
	}
	fill(reflect.ValueOf(&e).Elem())
	return e
}

func writable(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
}

// number sets the first integer in v. It follows only a pointer that v itself is.
func number(v reflect.Value, n int) bool {
	switch v = writable(v); {
	case v.CanInt():
		v.SetInt(int64(n))
		return true
	case v.CanUint():
		v.SetUint(uint64(n))
		return true
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return number(v.Elem(), n)
	case v.Type() == reflect.TypeFor[observe.Record](): // it has only pointers
		return number(v.Field(0), n)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).Kind() != reflect.Pointer && number(v.Field(i), n) {
				return true
			}
		}
	}
	return false
}

func wantEffects(t *testing.T, what string, got, want effects) {
	t.Helper()
	g, w := reflect.ValueOf(&got).Elem(), reflect.ValueOf(&want).Elem()
	for i := range g.NumField() {
		if a, b := writable(g.Field(i)).Interface(), writable(w.Field(i)).Interface(); !reflect.DeepEqual(a, b) {
			t.Errorf("%s: %s is %v, want %v", what, g.Type().Field(i).Name, a, b)
		}
	}
}

// A field that is added to effects fails this test until join, mark, cut and Mark.Since know it.
func TestJoinAndCutKeepEveryEffect(t *testing.T) {
	e := filledEffects(t, 1, 2)
	first := e.mark()
	e.join(new(filledEffects(t, 3, 3)))
	second := e.mark()
	e.join(new(filledEffects(t, 6, 4)))
	wantEffects(t, "joined", e, filledEffects(t, 1, 9))
	wantEffects(t, "cloned", e.clone(), e)

	wantEffects(t, "after the end", e.cut(e.mark()), effects{})
	rest := e.cut(first)
	wantEffects(t, "before the first mark", e, filledEffects(t, 1, 2))
	wantEffects(t, "after the first mark", rest, filledEffects(t, 3, 7))

	e.join(new(filledEffects(t, 100, 1))) // must not overwrite the rest
	last := rest.cut(second.Since(first))
	wantEffects(t, "between the marks", rest, filledEffects(t, 3, 3))
	wantEffects(t, "after the second mark", last, filledEffects(t, 6, 4))
}

// A commit of prepared work that fails must leave nothing behind in it.
func TestCloneOfEffectsHasItsOwnRetainedChanges(t *testing.T) {
	e := effects{retained: []*retain.Change{{Topic: "t", Recovered: true}}}
	c := e.clone()
	c.retained[0].Recovered = false
	c.retained[0] = nil
	if e.retained[0] == nil || !e.retained[0].Recovered {
		t.Errorf("the original has changed: %v", e.retained[0])
	}
}

// A commit of prepared work that fails must not count its discards in the original.
func TestCloneHasItsOwnDiscards(t *testing.T) {
	prepared := effects{discards: []discard.Event{{Count: 1}}}
	prepared.clone().discards[0].Count++
	if got := prepared.discards[0].Count; got != 1 {
		t.Errorf("the original counts %d", got)
	}
}
