package lifecycle

// Status words as dspmq prints them.
const (
	StatusStarting     = "Starting"
	StatusRunning      = "Running"
	StatusQuiescing    = "Quiescing"
	StatusEndingNow    = "Ending immediately"
	StatusEndingHard   = "Ending preemptively"
	StatusEndedNormal  = "Ended normally"
	StatusEndedNow     = "Ended immediately"
	StatusEndedHard    = "Ended preemptively"
	StatusEndedCrashed = "Ended unexpectedly"
	StatusNotAvailable = "Status not available"
)

// IsEnding reports whether a status is that of a queue manager that is stopping.
func IsEnding(status string) bool {
	return status == StatusQuiescing || status == StatusEndingNow || status == StatusEndingHard
}

// The status of a multi-instance queue manager on a host that does not run its active instance.
const (
	StatusStandby   = "Running as standby"
	StatusElsewhere = "Running elsewhere"
)

// StatusReplica is the status of a replicated queue manager's instance that is not active.
const StatusReplica = "Replica"

// StatusLeader is the status of the instance that leads a group which does not serve.
const StatusLeader = "Recovery group leader"
