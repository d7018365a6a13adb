package admin

import (
	"math"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// storageStatus returns the log and file system attributes of DISPLAY QMSTATUS. Monitors read them without checking that
// they exist, so those that do not apply are 0 or blank.
func storageStatus(st qmgr.Status) map[string]string {
	s := st.Store
	row := map[string]string{
		"CHKPTSZ": megabytes(s.LogNeeded), "LOGUTIL": percent(s.LogBytes, s.LogLimit),
		"LOGEXTSZ": strconv.FormatUint(s.SegmentSize>>10, 10), "LOGPRIM": strconv.FormatUint(s.LogLimit/max(s.SegmentSize, 1), 10),
		"ARCHSZ": "0", "CHKPTOPS": "0", "LOGSEC": "0", "MEDIASZ": "0", "REUSESZ": "0",
		"ARCHLOG": "", "CURRLOG": "", "DISKLSN": "", "LOGSTRDA": "", "LOGSTRL": "", "LOGSTRTI": "", "RECLOG": "",
	}
	row["QMFSSZ"], row["QMFSUSE"] = fileSystem(st.Dir)
	row["DATFSSZ"], row["DATFSUSE"] = row["QMFSSZ"], row["QMFSUSE"]
	row["LOGFSSZ"], row["LOGFSUSE"] = fileSystem(logPath(st.Dir))
	return row
}

// fileSystem returns the size in megabytes and the percentage in use, as df computes it; zeros if they are unknown.
func fileSystem(dir string) (size, use string) {
	space, err := vfs.SpaceOf(dir)
	if err != nil {
		return "0", "0"
	}
	return megabytes(space.Total), percent(space.Used, space.Used+space.Free)
}

// megabytes rounds up, and stays within a PCF integer.
func megabytes(n uint64) string { return strconv.FormatUint(min((n+1<<20-1)>>20, math.MaxInt32), 10) }
