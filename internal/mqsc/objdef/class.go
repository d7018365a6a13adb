package objdef

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Class is a name space: two objects of one class cannot share a name. All queue kinds are one class.
type Class string

const (
	ClassQueue    Class = "QUEUE"
	ClassTopic    Class = "TOPIC"
	ClassSub      Class = "SUB"
	ClassChannel  Class = "CHANNEL"
	ClassClntconn Class = "CLNTCONN"
	ClassProcess  Class = "PROCESS"
	ClassNamelist Class = "NAMELIST"
	ClassAuthinfo Class = "AUTHINFO"
	ClassComminfo Class = "COMMINFO"
	ClassListener Class = "LISTENER"
	ClassService  Class = "SERVICE"
	ClassCFStruct Class = "CFSTRUCT"
	ClassQmgr     Class = "QMGR"

	// Records that are kept, latched and shown like objects; their name is a made-up key.
	ClassChlauth Class = "CHLAUTH"
	ClassAuthrec Class = "AUTHREC"
)

// ClassOf gives the name space of a kind.
func ClassOf(k attr.Kind) Class {
	switch k {
	case "QLOCAL", "QMODEL", "QALIAS", "QREMOTE", "QUEUE", "QCLUSTER":
		return ClassQueue
	case "CHANNEL(CLNTCONN)":
		return ClassClntconn
	}
	switch {
	case IsChannel(k):
		return ClassChannel
	case strings.HasPrefix(string(k), "AUTHINFO"):
		return ClassAuthinfo
	}
	return Class(k)
}

func IsChannel(k attr.Kind) bool { return strings.HasPrefix(string(k), "CHANNEL") }

func isQueue(k attr.Kind) bool { return ClassOf(k) == ClassQueue }

// Subtype is SDR for CHANNEL(SDR), OCSP for AUTHINFO(OCSP), "" for kinds without one.
func Subtype(k attr.Kind) string {
	_, t, _ := strings.Cut(string(k), "(")
	return strings.TrimSuffix(t, ")")
}

// ChlType is the channel type of a channel kind, "" for other kinds.
func ChlType(k attr.Kind) string {
	if IsChannel(k) {
		return Subtype(k)
	}
	return ""
}

// KindFits reports whether an object of kind k is what a command on kind c means; CHANNEL, AUTHINFO and QUEUE stand
// for each of their types.
func KindFits(c, k attr.Kind) bool {
	return c == k || (c == "CHANNEL" || c == "AUTHINFO" || c == "QUEUE") && (ClassOf(c) == ClassOf(k) || IsChannel(c) && IsChannel(k))
}

// QmgrName is the key of the queue manager's own object: its name space holds one.
const QmgrName = "QMGR"

// HasOwnPort reports whether channels with this CHLTYPE listen for their clients themselves.
func HasOwnPort(chlType string) bool { return chlType == "AMQP" || chlType == "MQTT" }
