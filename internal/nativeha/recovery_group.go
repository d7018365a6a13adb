package nativeha

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// Cross-region replication is not implemented. Ignoring its settings would make the recovery site a second live queue manager, and
// leave the live site without the copy that its operator expects.

// The variables of IBM's container image.
const (
	roleVariable            = Variable + "_GROUP_ROLE"
	recoveryNameVariable    = Variable + "_GROUP_RECOVERY_NAME"
	recoveryEnabledVariable = Variable + "_GROUP_RECOVERY_ENABLED"
)

func (c *Config) setRecoveryEnabled(value string) error {
	c.recoveryGroups[len(c.recoveryGroups)-1] = value == "" || !isOff(value)
	return nil
}

func isLive(role string) bool { return role == "" || strings.EqualFold(role, "Live") }

// RefuseRecoveryGroup returns an error if qm.ini, or the environment of a container, asks for cross-region replication.
func (c *Config) RefuseRecoveryGroup(inContainer bool) error {
	const (
		secondLive = "this group would start as a second live queue manager"
		noCopy     = "the recovery group would get no data"
	)
	var setting, result, remedy string
	switch enabled := os.Getenv(recoveryEnabledVariable); {
	case !isLive(c.groupRole):
		setting, result, remedy = "GroupRole="+c.groupRole, secondLive, "if it is the only group, set GroupRole=Live"
	case slices.Contains(c.recoveryGroups, true):
		setting, result, remedy = "the "+recoveryStanza+" stanza", noCopy, "to run without one, set Enabled=No in that stanza"
	case !inContainer:
		return nil
	case !isLive(os.Getenv(roleVariable)):
		setting, result, remedy = roleVariable+"="+os.Getenv(roleVariable), secondLive, "if it is the only group, set the role to Live"
	case !isOff(enabled), enabled == "" && os.Getenv(recoveryNameVariable) != "":
		setting, result, remedy = "the "+Variable+"_GROUP_RECOVERY_ variables", noCopy, "to run without one, set "+recoveryEnabledVariable+"=false"
	default:
		return nil
	}
	return fmt.Errorf("cross-region replication is not implemented, so with %s %s; %s", setting, result, remedy)
}
