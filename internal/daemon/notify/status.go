package notify

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

const (
	// statusInterval is how often the status is checked for changes that systemd must be told.
	statusInterval = time.Second
	// maxStatusText keeps a notification below the 4096 bytes that systemd reads.
	maxStatusText = 2000
)

// statusText is the line that systemctl status shows: the state, the role and the warnings.
func statusText(st api.Status) string {
	text := st.Status
	if ha := st.NativeHA; ha != nil {
		text += fmt.Sprintf(" ROLE(%s) INSTANCE(%s) QUORUM(%s)", ha.Local().Role, ha.Instance, ha.Quorum())
	}
	switch len(st.Instances) {
	case 1:
		text += " as the active instance, without a standby"
	case 2:
		text += " as the active instance, with a standby on " + st.Instances[1].Host
	}
	return strings.Join(append([]string{text}, st.Warnings...), "; ")
}

// statusField makes one field of a notification. A line break in the text would begin another.
func statusField(text string) string {
	if len(text) > maxStatusText {
		text = text[:maxStatusText] + "..."
	}
	return "STATUS=" + strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, strings.ToValidUTF8(text, "?"))
}

// Exiting tells systemd that the process is about to exit. It must not be sent earlier: systemd would start TimeoutStopSec, and
// would no longer send SIGTERM for systemctl stop.
func (u *Unit) Exiting(status string) { u.send("STOPPING=1\n" + statusField(status)) }
