package version

import "fmt"

// UpgradeStep tells an operator what to do about a peer whose release is too old.
const UpgradeStep = "upgrade to 0.11.0 first, or stop all instances, members and neighbors and upgrade them together"

// oldestPeer is the Number of the oldest release that may run beside this one.
const oldestPeer = 11_00_00

// Number returns a release in IBM's form VVRRMMFF, such as 1020300 for 1.2.3. It returns 0 for a text that is no release number.
func Number(release string) int32 {
	var major, minor, patch uint8
	if _, err := fmt.Sscanf(release, "%d.%d.%d", &major, &minor, &patch); err != nil || max(major, minor, patch) > 99 {
		return 0
	}
	return int32(major)*1_00_00_00 + int32(minor)*1_00_00 + int32(patch)*1_00
}

// CheckPeer refuses a release that is too old to run beside this one. A build accepts its own number, whatever make has set it to.
func CheckPeer(release string) error {
	if n := Number(release); n != 0 && n < oldestPeer && release != Version {
		return fmt.Errorf("the peer runs %.40q; %s", release, UpgradeStep)
	}
	return nil
}
