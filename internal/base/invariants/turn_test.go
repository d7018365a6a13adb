package invariants

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestTurnHasOneHolder(t *testing.T) {
	var turn Turn
	var callers sync.WaitGroup
	count := 0
	for range 8 {
		callers.Go(func() {
			for i := range 1000 {
				if i%2 == 0 || !turn.TryLock() {
					turn.Lock()
				}
				before := count
				runtime.Gosched()
				count = before + 1
				turn.Unlock()
			}
		})
	}
	callers.Wait()
	if count != 8000 || !turn.TryLock() {
		t.Errorf("counted %d turns; want 8000 and a free turn", count)
	}
}

func TestVirtualTimePassesWhileCallersWaitForATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var turn Turn
		var callers sync.WaitGroup
		began := time.Now()
		for range 3 {
			callers.Go(func() {
				turn.Lock()
				defer turn.Unlock()
				time.Sleep(time.Hour)
			})
		}
		callers.Wait()
		if took := time.Since(began); took != 3*time.Hour {
			t.Errorf("three turns of an hour took %v", took)
		}
	})
}
