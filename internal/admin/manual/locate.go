package manual

import "strings"

// locate splits PAGE#ANCHOR. The name may be in any case, or be a path such as docs/channels.md.
func locate(name string) (page, anchor string) {
	page, anchor, _ = strings.Cut(strings.ToLower(name), "#")
	page = strings.TrimSuffix(strings.TrimPrefix(page, "docs/"), ".md")
	return page, anchor
}
