package sim

import (
	"fmt"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// longRun is the number of seeds from which each rare state must be reached.
const longRun = 500

func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}

func setting(t *testing.T, name string, otherwise uint64) uint64 {
	if os.Getenv(name) == "" {
		return otherwise
	}
	value, err := strconv.ParseUint(os.Getenv(name), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return value
}

// toleratedFaults returns the known faults without those that SIM_STRICT names.
func toleratedFaults(t *testing.T) []knownFault {
	faults := slices.Clone(knownFaults)
	for name := range strings.FieldsSeq(os.Getenv("SIM_STRICT")) {
		before := len(faults)
		faults = slices.DeleteFunc(faults, func(f knownFault) bool { return f.name == name || name == "all" })
		if len(faults) == before && name != "all" {
			t.Fatalf("SIM_STRICT: %q is neither a known fault nor \"all\"", name)
		}
	}
	return faults
}

// judge returns the violations that neither table covers, and the entries that cover the others.
func (w *world) judge(faults []knownFault) (failures []violation, used map[string]bool) {
	used = map[string]bool{}
	for _, v := range w.violations {
		if i := slices.IndexFunc(excuses, func(e excuse) bool { return e.covers(v) }); i >= 0 {
			used["excuse: "+excuses[i].quote] = true
			continue
		}
		switch causes := slices.DeleteFunc(slices.Clone(faults), func(f knownFault) bool { return !f.covers(v) }); len(causes) {
		case 0:
			failures = append(failures, v)
		case 1:
			used["known fault: "+causes[0].name] = true
		default:
			used["one of several known faults"] = true
		}
	}
	return failures, used
}

func (v violation) resembles(other violation) bool {
	return v.breach == other.breach && v.reason == other.reason
}

// report lists the first violation of each kind.
func (w *world) report(failures []violation) string {
	text := fmt.Sprintf("%d violations. The trace is in %s\n", len(failures), w.saveTrace())
	for i, v := range failures {
		if !slices.ContainsFunc(failures[:i], v.resembles) {
			text += fmt.Sprintf("    %v\n", v)
		}
	}
	return text
}

func TestGeneratedHistories(t *testing.T) {
	if invariants.Enabled && os.Getenv("SIM_COUNT") == "" {
		t.Skip("set SIM_COUNT to run generated histories with the race detector or the lock checks")
	}
	from, count, faults := setting(t, "SIM_FROM", 0), setting(t, "SIM_COUNT", 10), toleratedFaults(t)
	var toShrink atomic.Int64
	toShrink.Store(int64(setting(t, "SIM_SHRINK", 3)))
	var mu sync.Mutex
	seeds := map[string][]uint64{} // by rare state, excuse and known fault
	t.Cleanup(func() { reportCoverage(t, seeds, count, rareStates()) })
	for seed := from; seed < from+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			p := generate(seed)
			w := p.run(t)
			failures, used := w.judge(faults)
			mu.Lock()
			for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(used)), maps.Keys(w.reached)) {
				seeds[name] = append(seeds[name], seed)
			}
			mu.Unlock()
			if len(failures) == 0 {
				return
			}
			report, left := w.report(failures), toShrink.Add(-1)
			if left >= 0 {
				report += shrunkReport(t, p, failures[0], faults)
			}
			t.Errorf("make crash-sim SIM_FROM=%d SIM_COUNT=1: %s", seed, report)
		})
	}
}

// reportCoverage logs what the histories reached. A long run must reach each rare state.
func reportCoverage(t *testing.T, seeds map[string][]uint64, count uint64, rare []string) {
	for _, name := range slices.Sorted(maps.Keys(seeds)) {
		t.Logf("%5d histories, such as %v: %s", len(seeds[name]), seeds[name][:min(len(seeds[name]), 4)], name)
	}
	for _, state := range rare {
		if count >= longRun && seeds[state] == nil {
			t.Errorf("no history reached this state: %s", state)
		}
	}
}

// shrunkReport describes the shortest history found that has a violation like the first.
func shrunkReport(t *testing.T, p plan, first violation, faults []knownFault) string {
	alike := []violation{first}
	p = shrink(p, func(candidate plan) bool {
		failures, _ := candidate.run(t).judge(faults)
		failures = slices.DeleteFunc(failures, func(v violation) bool { return !v.resembles(first) })
		if len(failures) > 0 {
			alike = failures
		}
		return len(failures) > 0
	})
	w := alike[0].w
	return fmt.Sprintf("Shrunk to %d steps:\n%s\n%s", len(p.steps), w.history(false), w.report(alike))
}
