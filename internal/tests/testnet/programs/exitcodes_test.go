package programs

// The exit codes that the manual promises.
const (
	exitNotActive       = 10
	exitNothing         = 20
	exitRunsOutsideUnit = 21
	exitUnexpected      = 71
	exitNoStandby       = 77
	exitUnchanged       = 77
	exitIsReplica       = 94
)
