package mq

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestCopiesOfPropertiesBehaveLikeSeparateMessageHandles(t *testing.T) {
	names := []string{"a", "b", "usr.b", "c", "f", "f.g", "f.g.h", "f.g.i", "f.gg", "JMSType", "not valid", "f.%"}
	for i := range 24 { // enough for a handle to use its index
		names = append(names, fmt.Sprint("n", i))
	}
	type pair struct {
		got  Properties
		want []mqi.Property
	}
	random, versions := rand.New(rand.NewPCG(1, 2)), []pair{{}}
	for i := range 3000 {
		v, name := versions[max(0, i-random.IntN(4))], names[random.IntN(len(names))]
		handle, value := mqi.NewProps(v.want), fmt.Sprint(i)
		if prop, _ := handle.Inquire(0, name, 0); prop.Value.Text != v.got.String(name) {
			t.Fatalf("%s is %q, want %q", name, v.got.String(name), prop.Value.Text)
		}
		if random.IntN(3) == 0 {
			v.got.Delete(name)
			_ = handle.Delete(0, name)
		} else {
			got, want := v.got.Set(name, value), handle.Set(0, name, mqi.DefaultPD(), mqi.PropString(value), true)
			if (got == nil) != (want == nil) {
				t.Fatalf("setting %s: %v, want %v", name, got, want)
			}
		}
		versions = append(versions, pair{v.got, handle.All()})
	}
	for _, v := range versions {
		same := slices.EqualFunc(v.got.tree.list(), v.want, func(a, b mqi.Property) bool { return reflect.DeepEqual(a, b) })
		if !same || v.got.Len() != len(v.want) {
			t.Fatalf("%v, want %v", v.got.tree.list(), v.want)
		}
	}
}

func TestChangingOneOfManyPropertiesCopiesFew(t *testing.T) {
	var many Properties
	for i := range 20000 {
		if err := many.Set(fmt.Sprintf("p%06d", i), i); err != nil {
			t.Fatal(err)
		}
	}
	changed := many
	changed.Delete("p010000")
	if err := changed.Set("z", 1); err != nil || changed == many {
		t.Fatalf("no change: %v", err)
	}
	distinct := map[*propTree]bool{}
	for _, n := range many.tree.appendNodes(changed.tree.appendNodes(nil)) {
		distinct[n] = true
	}
	if copied := len(distinct) - many.Len(); copied > 200 {
		t.Errorf("%d nodes were copied", copied)
	}
}
