package diagnosis

import (
	"slices"
	"strings"
)

// The values of Finding.Problem. Programs match them, so none may change. Each needs a row in problems.
const (
	full          = "Full"
	nearlyFull    = "Nearly full"
	sizeLimit     = "Size limit"
	deadLetters   = "Dead letters"
	getDisabled   = "Get disabled"
	putDisabled   = "Put disabled"
	noConsumer    = "No consumer"
	oldMessages   = "Old messages"
	notStarted    = "Not started"
	notSelected   = "Not selected"
	shortBuffer   = "Buffer too short"
	poisonMessage = "Poison message"
	heldUp        = "Held up"
	halfFull      = "Half full"
	unavailable   = "Unavailable"
	discarded     = "Discarded"
	expired       = "Expired"

	refusedWith     = "Refused with " // and a reason code
	uncommitted     = "Uncommitted"
	oldUnit         = "Old unit of work"
	inDoubt         = "In doubt"
	manyConnected   = "Many connections"
	noListener      = "No listener"
	NotListening    = "Not listening"
	stopped         = "Stopped"
	retrying        = "Retrying"
	paused          = "Paused"
	undelivered     = "Not delivered"
	batchInDoubt    = "Batch in doubt"
	ClusterWarning  = "Cluster warning"
	NotInCluster    = "Not in the cluster"
	NoCommandServer = "Command server stopped"
	PartialReport   = "Incomplete report"

	growing            = "Growing"
	removedEarly       = "Removed early"
	treeFull           = "Topic tree full"
	pubSubCompat       = "PSMODE(COMPAT)"
	pubSubDisabled     = "PSMODE(DISABLED)"
	Hierarchy          = "Hierarchy " // and the STATUS of the relation
	MoveWaits          = "Move waits"
	Unconfirmed        = "Subscriptions not confirmed"
	ResendWaits        = "Resend waits"
	Recovering         = "Recovering subscriptions"
	PublicationsHeld   = "Publications held"
	UnconfirmedSwitch  = "Unconfirmed switch"
	MissedPublications = "Publications missed"
	Doubled            = "Publications doubled"

	flowStopped     = "Flow stopped"
	failedToStart   = "Failed to start"
	FlowErrors      = "Flow errors"
	OutputBlocked   = "Output blocked"
	NoFanIn         = "No fan-in"
	MissingReplies  = "Missing replies"
	AwaitingReplies = "Awaiting replies"
	TimedOut        = "Timed out"

	diskFull           = "Disk full"
	diskNearlyFull     = "Disk nearly full"
	DamagedData        = "Damaged data"
	DataRepaired       = "Data repaired"
	MemoryLow          = "Memory low"
	MemoryAlarm        = "Memory " // and the level
	MemoryWasShort     = "Memory was short"
	MemoryLimitUnknown = "Memory limit unknown"
	Quiescing          = "Quiescing"
	NoController       = "No amqzxma0"
	Rehearsal          = "Rehearsal"

	ExpiresSoon          = "Expires soon"
	NotValid             = "Not valid"
	UsersUnreadable      = "Users unreadable"
	KeysUnreadable       = "Keys unreadable"
	NotInEffect          = "Not in effect"
	RefusesLogins        = "Refuses logins"
	DirectoryUnavailable = "Directory unavailable"

	groupUnavailable = "Group unavailable"
	GroupWarning     = "Group warning"
	VoterDown        = "Voter down"
	GroupNearlyFull  = "Group nearly full"
	NoStandby        = "No standby"
	StandbyNotReady  = "Standby not ready"
	NoQuorum         = "No quorum"
	NotInSync        = "Not in sync"
	NotReady         = "Not ready" // also a GRSTATUS
	RecoveryWarning  = "Recovery warning"
)

// problemsPage is the page of the manual that has a section for each of problems.
const problemsPage = "reference/problems"

// remedy is one section of problemsPage, with the findings and the packaged alerts that lead to it.
type remedy struct {
	anchor           string
	findings, alerts []string
}

type names = []string

// problems lists everything that qmgrd top, qmgrd status, the console and the alert rules report.
// A finding that ends in a space stands for all that begin so.
var problems = []remedy{
	{"a-queue-is-full", names{full, nearlyFull, refusedWith + "2053"}, names{"QueueNearlyFull"}},
	{"a-queue-is-at-its-size-limit", names{sizeLimit, refusedWith + "2056"}, names{"QueueNearSizeLimit"}},
	{"a-queue-is-disabled", names{getDisabled, putDisabled, refusedWith + "2016", refusedWith + "2051"}, nil},
	{"messages-wait", names{noConsumer, oldMessages, notStarted, notSelected, shortBuffer}, names{"MessagesWaiting"}},
	{"a-message-keeps-failing", names{poisonMessage}, names{"FlowBackingOut"}},
	{"dead-letters", names{deadLetters, undelivered}, names{"DeadLetters"}},
	{"messages-are-discarded", names{discarded, expired}, nil},
	{"a-unit-of-work-stays-open", names{uncommitted, oldUnit, inDoubt}, nil},

	{"a-user-is-refused", names{refusedWith + "2035"}, nil},
	{"tls-fails", names{refusedWith + "2393"}, nil},
	{"another-call-is-refused", names{refusedWith}, nil},
	{"an-application-has-many-connections", names{manyConnected}, nil},
	{"a-port-is-closed", names{noListener, NotListening}, names{"ListenerCannotBind"}},
	{"a-certificate-expires", names{ExpiresSoon, NotValid}, names{"CertificateExpiring", "NativeHACertificateExpiring"}},
	{"a-change-is-not-in-effect", names{NotInEffect}, nil},
	{"a-security-setting-is-not-applied", names{UsersUnreadable, KeysUnreadable}, nil},
	{"logins-cannot-be-checked", names{RefusesLogins, DirectoryUnavailable}, nil},

	{"a-channel-does-not-run", names{retrying, stopped, paused}, names{"ChannelNotConnecting", "TransmissionQueueStalled"}},
	{"a-batch-is-in-doubt", names{batchInDoubt}, names{"ChannelInDoubt"}},
	{"a-system-queue-is-blocked", names{heldUp, halfFull, unavailable}, names{"IntraGroupQueuingStalled"}},
	{"a-cluster-is-misconfigured", names{NotInCluster, ClusterWarning}, nil},
	{"a-queue-manager-does-not-report", names{NoCommandServer, PartialReport}, nil},

	{"the-topic-tree-grows", names{growing, removedEarly, treeFull}, names{"TopicBranchGrowing", "TopicTreeAtLimit"}},
	{"psmode-is-not-enabled", names{pubSubCompat, pubSubDisabled}, nil},
	{"a-neighbor-does-not-answer", names{Hierarchy, MoveWaits, Unconfirmed}, nil},
	{"a-resend-waits", names{ResendWaits}, nil},
	{"publications-are-held", names{Recovering, PublicationsHeld}, nil},
	{"publications-were-missed-or-doubled", names{MissedPublications, Doubled, UnconfirmedSwitch}, nil},

	{"a-flow-does-not-run", names{flowStopped, failedToStart, OutputBlocked}, names{"FlowStopped"}},
	{"a-flow-keeps-failing", names{FlowErrors}, names{"FlowFailing"}},
	{"an-aggregation-waits", names{NoFanIn, MissingReplies, AwaitingReplies, TimedOut}, nil},

	{"the-queue-manager-is-down", nil, names{"QueueManagerDown", "QueueManagerGone"}},
	{"the-disk-is-filling", names{diskNearlyFull, diskFull}, names{"DiskNearlyFull", "LittleSpaceForPuts"}},
	{"data-is-damaged", names{DamagedData, DataRepaired}, names{"DataDamaged", "DataRepaired"}},
	{"memory-is-low", names{MemoryLow, MemoryAlarm, MemoryWasShort, MemoryLimitUnknown, refusedWith + "2071"}, names{"MemoryAlarm"}},
	{"a-stop-waits", names{Quiescing}, nil},
	{"amqzxma0-does-not-run", names{NoController}, nil},
	{"this-is-a-rehearsal", names{Rehearsal}, nil},

	{"no-instance-is-active", names{NoQuorum}, names{"NativeHANoQuorum"}},
	{"an-instance-is-missing", names{NotInSync, NoStandby}, names{"NativeHAReplicaNotInSync"}},
	{"an-instance-could-not-take-over", names{NotReady, StandbyNotReady}, names{"NotReadyToTakeOver"}},
	// The findings of the next two, apart from RecoveryWarning, are values of GRSTATUS.
	{"the-copy-in-another-region-is-behind", names{"Disconnected", "Synchronizing", "Rebasing", "Unknown"},
		names{"RecoveryGroupDisconnected", "RecoveryGroupBehind"}},
	{"the-regions-disagree", names{"Partitioned", RecoveryWarning}, names{"RecoveryGroupPartitioned", "RecoveryGroupNotOneLive"}},
	{"a-queue-sharing-group-lacks-voters", names{groupUnavailable, VoterDown}, names{"GroupUnavailable", "GroupVoterDown"}},
	{"a-member-of-a-group-has-a-warning", names{GroupWarning}, names{"GroupNodeUnhealthy"}},
	{"the-store-of-a-group-is-filling", names{GroupNearlyFull}, names{"GroupStoreNearlyFull"}},
}

func (r *remedy) section() string { return problemsPage + "#" + r.anchor }

var sectionOfFinding = func() map[string]string {
	sections := map[string]string{}
	for i := range problems {
		for _, name := range problems[i].findings {
			sections[name] = problems[i].section()
		}
	}
	return sections
}()

// Section returns the name under which qmgrd help and the console have the remedy for a Finding.Problem.
func Section(problem string) string {
	for _, name := range [...]string{problem, problem[:strings.LastIndex(problem, " ")+1]} {
		if section, found := sectionOfFinding[name]; found {
			return section
		}
	}
	return problemsPage
}

// SectionOfAlert is Section for the name of a packaged alert, in any case.
func SectionOfAlert(alert string) (section string, found bool) {
	for i := range problems {
		if slices.ContainsFunc(problems[i].alerts, func(name string) bool { return strings.EqualFold(name, alert) }) {
			return problems[i].section(), true
		}
	}
	return "", false
}
