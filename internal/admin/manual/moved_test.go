package manual

import (
	"slices"
	"testing"
)

func TestOldNamesAreFoundInAnySpelling(t *testing.T) {
	for name, want := range map[string]string{
		"docs/compatibility.md":          "compatibility",
		"persistence":                    "guarantees#what-survives-a-stop",
		"message-loss#discards":          "reference/message-loss#discards",
		"docs/Upgrade.md#Mixed-Versions": "reference/older-releases#mixed-versions",
	} {
		if page, found := shipped.Page(name); !found || page.Name != want {
			t.Errorf("%s does not lead to %s", name, want)
		}
	}
}

func TestMovedNamesLeadToTheirPlaceAndHideNothing(t *testing.T) {
	for old, place := range moved {
		if page, found := shipped.Page(old); !found || page.Name != place {
			t.Errorf("%s does not lead to %s", old, place)
		}
		if slices.ContainsFunc(shipped.sections(), func(s section) bool { return s.name == old }) {
			t.Errorf("%s exists again; remove it from moved.go", old)
		}
	}
}
