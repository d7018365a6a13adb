package missed

import (
	"slices"
	"testing"
)

func TestClearsForgetTheOldestBeyondTheirLimit(t *testing.T) {
	var c Clears
	head := make([]byte, MaxBytes/3)
	c.Set(Clear{"a", 1, head})
	c.Set(Clear{"b", 2, head})
	c.Set(Clear{"a", 3, head})
	c.TakeChanges()
	c.Set(Clear{"a", 3, head})
	c.Set(Clear{"c", 4, head})
	if kept, changed := c.Since(0), c.TakeChanges(); !slices.Equal(kept, []string{"a", "c"}) || !slices.Equal(changed, []string{"b", "c"}) {
		t.Errorf("%q are kept, and %q have changed", kept, changed)
	}
	if got := c.Since(4); !slices.Equal(got, []string{"c"}) {
		t.Errorf("since 4: %q", got)
	}
	c.Forget("a")
	c.Forget("c")
	if !c.Empty() {
		t.Error("bytes remain")
	}
}
