package diagnosis

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	megabyte = 1_000_000
	// lowDiskPercent of free space is also the threshold of the alert DiskNearlyFull.
	lowDiskPercent = 10
)

// OfDisk reports a disk that is full, or soon will be. fileSystem is zero if it is unknown.
func OfDisk(manager string, st store.Stats, putRefused bool, fileSystem vfs.Space) []Finding {
	const remedy = "; consume messages or free other space"
	f := newFinding(false, "queue manager", manager, diskNearlyFull, "")
	switch {
	case putRefused, st.SpaceForPuts < min(st.SpaceWarning, megabyte): // a small put may still fit
		f.Severe, f.Problem, f.Cause = true, diskFull, "there is no room for puts"+remedy
		return []Finding{f.WithWarning("the disk is full: operations that need space are refused")}
	case st.SpaceForPuts < st.SpaceWarning:
		f.Cause = fmt.Sprintf("about %d MB are left for puts%s", st.SpaceForPuts/megabyte, remedy)
	case fileSystem.Free < fileSystem.Total/100*lowDiskPercent:
		f.Cause = fmt.Sprintf("less than %d%% of the file system is free (%d MB)%s", lowDiskPercent, fileSystem.Free/megabyte, remedy)
		return []Finding{f} // that may still be plenty, so not every start and status warns of it
	default:
		return nil
	}
	return []Finding{f.WithWarning("the disk is nearly full: " + f.Cause)}
}
