// Package docs holds the guides and the reference, which qmgrd help and the console show.
package docs

import "embed"

// Files are the pages and their drawings. Only cmd/qmgrd uses them, so that an edit does not compile the server again.
//
//go:embed *.md *.svg mqsc/*.md reference/*.md
var Files embed.FS
