// Package console holds the pages of the web console and prepares the data that they show.
// Package web serves both. The browser tests are in e2e/console.
package console

import (
	"embed"
	"path"
)

// Policy is the Content-Security-Policy of the pages. Trusted Types make the browser refuse to parse any string as markup.
const Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// The asset directories.
const (
	Login = "login" // public
	App   = "app"   // needs a login
)

//go:embed assets
var assets embed.FS

var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// Asset returns a file of an asset directory.
func Asset(dir, name string) (data []byte, contentType string, found bool) {
	data, err := assets.ReadFile("assets/" + dir + "/" + name) // not cleaned, so that ".." matches nothing
	return data, contentTypes[path.Ext(name)], err == nil
}
