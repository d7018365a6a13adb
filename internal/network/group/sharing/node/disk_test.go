package node

import "testing"

func TestDatabaseLimitDoesNotDependOnWhenItWasMeasured(t *testing.T) {
	for _, space := range []int64{100 << 20, 124 << 20, 300 << 20, 8 << 30} {
		empty := databaseLimit(0, space)
		if left := space - empty; empty <= 1 || left < reserveSize+logSpace+min(empty, compactionSpace) {
			t.Errorf("of %d bytes, the database may take %d", space, empty)
		}
		for file := int64(0); file <= empty; file += 1 << 20 {
			if got := databaseLimit(file, space-file); got != empty {
				t.Fatalf("of %d bytes: the limit is %d when empty, but %d with a file of %d", space, empty, got, file)
			}
		}
	}
	if got := databaseLimit(1<<30, logSpace); got != 1 {
		t.Errorf("without space for the reserve, the limit is %d", got)
	}
}
