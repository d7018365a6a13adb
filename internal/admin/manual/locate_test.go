package manual

import "testing"

func TestNamesAreFoundInAnySpelling(t *testing.T) {
	for name, want := range map[string]string{
		"docs/compatibility.md":      "compatibility",
		"exceptions#aggregations":    "reference/exceptions#aggregations",
		"docs/Upgrade.md#Going-Back": "upgrade#going-back",
	} {
		if page, found := shipped.Page(name); !found || page.Name != want {
			t.Errorf("%s does not lead to %s", name, want)
		}
	}
}
