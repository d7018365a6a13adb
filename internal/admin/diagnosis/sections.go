package diagnosis

import (
	"cmp"
	"strings"
)

// The sections of the manual that explain findings. A test checks that each exists.

var sectionOfProblem = map[string]string{
	full:          "docs/reference/limits.md#the-size-of-a-queue",
	nearlyFull:    "docs/reference/limits.md#the-size-of-a-queue",
	sizeLimit:     "docs/reference/limits.md#the-size-of-a-queue",
	deadLetters:   "docs/triggering-and-events.md#dead-letters",
	poisonMessage: "docs/queues.md#poison-messages",
	putDisabled:   "docs/reference/reasons.md#a-call-fails",
	heldUp:        "docs/system-queues.md#when-a-queue-is-unavailable",
	unavailable:   "docs/system-queues.md#when-a-queue-is-unavailable",
	discarded:     "docs/message-loss.md#discards",
	expired:       "docs/message-loss.md#discards",
	undelivered:   "docs/channels.md#undeliverable-messages",
	removedEarly:  "docs/reference/topic-tree.md#memory",
	NotListening:  "docs/reference/commands.md#what-top-reports",
	diskFull:      "docs/robustness.md#a-full-disk",
	uncommitted:   "docs/reference/mqi.md#units-of-work",

	ClusterWarning:                "docs/clusters.md#troubleshooting",
	UsersUnreadable:               "docs/security.md#changing-users",
	KeysUnreadable:                "docs/reference/security.md#refreshing-keys",
	NotInEffect:                   "docs/security.md#settings-that-need-a-refresh",
	RefusesLogins:                 "docs/security.md#settings-that-refuse-connections",
	DirectoryUnavailable:          "docs/identity.md#ldap",
	GroupWarning:                  "docs/queue-sharing-groups.md#failures",
	StandbyNotReady:               "docs/availability.md#status",
	"Not in the cluster":          "docs/clusters.md#troubleshooting",
	"Disk nearly full":            "docs/robustness.md#a-full-disk",
	"Damaged data":                "docs/robustness.md#damaged-data",
	"Topic tree full":             "docs/reference/topic-tree.md#memory",
	"Old unit of work":            "docs/reference/mqi.md#units-of-work",
	"In doubt":                    "docs/transactions.md#resolve-an-in-doubt-transaction",
	"Many connections":            "docs/reference/limits.md#connections",
	"Group unavailable":           "docs/queue-sharing-groups.md#failures",
	"No listener":                 "docs/getting-started.md#connect-a-client",
	"Command server stopped":      "docs/command-server.md#start-and-stop",
	"Output blocked":              "docs/reference/flows.md#a-blocked-result-queue",
	"Recovering subscriptions":    "docs/reference/distributed-pubsub.md#recovery",
	MissedPublications:            "docs/reference/distributed-pubsub.md#missed-and-doubled-publications",
	"Publications doubled":        "docs/reference/distributed-pubsub.md#missed-and-doubled-publications",
	"Subscriptions not confirmed": "docs/hierarchies.md#troubleshooting",
	"PSMODE(COMPAT)":              "docs/hierarchies.md#troubleshooting",
	"PSMODE(DISABLED)":            "docs/hierarchies.md#troubleshooting",
}

var sectionOfKind = map[string]string{
	"queue":          "docs/reference/reasons.md#messages-stay-on-a-queue",
	"channel":        "docs/channels.md#troubleshooting",
	"certificate":    "docs/security.md#renewing-a-certificate",
	"flow":           "docs/flows.md#operating",
	"aggregation":    "docs/aggregation.md#what-can-go-wrong",
	"topic":          "docs/topic-tree.md#check-for-growth",
	"parent":         "docs/hierarchies.md#troubleshooting",
	"child":          "docs/hierarchies.md#troubleshooting",
	"instance":       "docs/availability.md#status",
	"recovery group": "docs/recovery.md#status",
}

// section returns the name under which qmgrd help and the console have the section for a finding.
func (f Finding) section() string {
	file := cmp.Or(sectionOfProblem[f.Problem], sectionOfKind[f.Kind], "docs/troubleshooting.md#what-is-wrong")
	if strings.HasPrefix(f.Problem, refusedWith) {
		file = "docs/reference/reasons.md#a-call-fails"
	}
	return strings.Replace(strings.TrimPrefix(file, "docs/"), ".md", "", 1)
}
