// Package timezone detects a value of TZ that Go cannot load, and for which it silently uses UTC.
package timezone

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// Check returns an error if local times are in UTC although TZ asks for something else.
func Check() error {
	name := strings.TrimPrefix(os.Getenv("TZ"), ":")
	if name == "" || name == "UTC" || name == "UTC0" || time.Local.String() != "UTC" {
		return nil
	}
	return fmt.Errorf("TZ is %.80q, which is not the name of a time zone, such as Asia/Tokyo", name)
}
