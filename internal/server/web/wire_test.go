package web

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/server/web/console"
)

// What clients rely on, stated apart from the code that serves them.
const (
	hdrMsgID       = "ibm-mq-md-messageId"
	hdrCorrelID    = "ibm-mq-md-correlationId"
	hdrPersistence = "ibm-mq-md-persistence"
	hdrProperties  = "ibm-mq-usr"

	loginCookie     = "LtpaToken2"
	loginLifetime   = 2 * time.Hour
	failureWindow   = time.Minute
	maxUserFailures = 10
	maxOutageLogins = 256

	applConsole      = "qmgrd console"
	maxSearchText    = 1024
	progressInterval = 250 * time.Millisecond
)

type progress struct {
	Examined, Done, Failed, Held, Gone, Untried int
	Mark                                        string
}

type messagePage struct {
	Depth    int
	Mark     string
	Messages []console.Message
	Next     string
}
