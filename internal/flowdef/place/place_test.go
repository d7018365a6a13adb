package place

import (
	"net/url"
	"path"
	"strings"
	"testing"
)

func testRules(t testing.TB) *Rules {
	r, err := NewRules("https://home.example/rooms/{city}?v=1", []string{"https://other.example:8443/api/v1/", "http://[::1]"})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestOnlyNamedPlacesPass(t *testing.T) {
	for text, refusal := range map[string]string{
		"https://home.example/anything?x=1":            "",
		"HTTPS://HOME.example:443":                     "",
		"https://other.example:8443/api/v1":            "",
		"https://other.example:8443/api/v1/a b/é?q=ü ": "",
		"http://[::1]:80/x":                            "",
		"https://home.example/a..b/...":                "",

		"http://home.example/":                              "neither",
		"http://home.example:443/":                          "neither",
		"https://home.example:444/":                         "neither",
		"https://home.example.evil.example/":                "neither",
		"https://other.example/api/v1":                      "neither",
		"https://other.example:8443/api/v10":                "neither",
		"https://other.example:8443/api":                    "neither",
		"https://other.example:8443/api%2Fv1/x":             "neither",
		"https://other.example:8443//api/v1":                "neither",
		"https://other.example:8443?/api/v1":                "neither",
		"https://home.example@evil.example/":                "user information",
		"https://evil.example#@home.example/":               "fragment",
		`https://home.example\@evil.example/`:               "user information",
		"https://home.example/a\r\nHost: x":                 "control character",
		"https://home.example/a%0d%0aHost:x":                "control character",
		"https://other.example:8443/api/v1/../x":            "segment",
		"https://other.example:8443/api/v1/%2e%2E/x":        "segment",
		"https://other.example:8443/api/v1/..%2Fx":          "segment",
		`https://other.example:8443/api/v1/..\x`:            "segment",
		"https://other.example:8443/api/v1/..;a/x":          "segment",
		"https://home.example/./x":                          "segment",
		"https://hom\u0435.example/":                        "host",
		"https://home.example:0/":                           "port",
		"https://home.example:65979/":                       "port",
		"//home.example/":                                   "form",
		"https:home.example":                                "form",
		"file:///etc/hosts":                                 "form",
		"https://home.example/" + strings.Repeat("é", 3000): "longer",
	} {
		_, err := testRules(t).Check(text)
		if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Errorf("%.80q: got %v, want %q", text, err, refusal)
		}
	}
}

func TestAParameterIsOneSegment(t *testing.T) {
	for value, want := range map[string]string{
		"São Paulo": "S%C3%A3o%20Paulo", "a/b?c#d@e": "a%2Fb%3Fc%23d%40e", "100%": "100%25", "": "", "..": "", "../admin": "", "a\nb": "",
	} {
		u, err := testRules(t).Expand(func(string) string { return value })
		if (err != nil) != (want == "") || err == nil && u.String() != "https://home.example/rooms/"+want+"?v=1" {
			t.Errorf("%q: got %v, %v", value, u, err)
		}
	}
}

func TestBadDefinitionsAreRefused(t *testing.T) {
	for _, template := range []string{"https://{host}/a", "https://a.example{port}/", "https://a.example/?q={x}",
		"https://a.example/{", "https://a.example/}",
		"https://*.example/", "a.example/x", "https://user:password@a.example/"} {
		if _, err := NewRules(template, nil); err == nil || strings.Contains(err.Error(), "password") {
			t.Errorf("URL %s: %v", template, err)
		}
	}
	for _, entry := range []string{"https://*.example", "https://a.example/*", "https://a.example/?q", "a.example"} {
		if _, err := ParseAllowed(entry); err == nil {
			t.Errorf("ALLOW accepts %s", entry)
		}
	}
}

func FuzzCheck(f *testing.F) {
	f.Add("https://other.example:8443/api/v1/a%2Fb c?x=%0d")
	f.Add("https://home.example:0443/%2e.")
	rules := testRules(f)
	f.Fuzz(func(t *testing.T, text string) {
		checked, err := rules.Check(text)
		if err != nil {
			return
		}
		if again, err := rules.Check(checked.String()); err != nil || again.String() != checked.String() {
			t.Fatalf("%v does not pass again: %v", checked, err)
		}
		u, _ := url.Parse(checked.String())
		if strings.ContainsAny(u.RequestURI(), " \r\n\t#") {
			t.Fatalf("%q would break the request line", u.RequestURI())
		}
		switch u.Scheme + " " + Address(u) {
		case "https home.example:443", "http [::1]:80":
		case "https other.example:8443":
			if !strings.HasPrefix(path.Clean(u.Path)+"/", "/api/v1/") {
				t.Fatalf("%v is outside the prefix", u)
			}
		default:
			t.Fatalf("%v is on another server", u)
		}
	})
}
