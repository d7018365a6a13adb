// Package systemd gives qmgrd setup-mqm the text of the packaged unit.
package systemd

import _ "embed"

// Unit is qmgrd@.service.
//
//go:embed qmgrd@.service
var Unit string
