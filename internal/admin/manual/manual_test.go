package manual

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

var shipped = New(os.DirFS("../../../docs"))

func TestPageIsLaidOutForItsWidth(t *testing.T) {
	m := New(fstest.MapFS{"reference/b.md": {}, "a.md": {Data: []byte("# A `page`\n\n<!-- hidden -->\n\n" +
		"See [the rules](reference/b.md#x), *not*\n[the source](../x.go) of <name>.<!-- hidden -->\n\n## First part\n\n" +
		"1. One step that needs a second line\n2. Two\n\n```sh\nqmgrd start\n```\n\n3. Three\n\n### Below\n\n" +
		"| Key | Value |\n|---|---|\n| `a\\|b` | 1 |\n\n## Second\n\n| Key | Use | Limit |\n|---|---|---|\n| A | Something rather long | 100 MB |\n")}})
	const want = `A page
======

See the rules [reference/b#x],
not the source (source tree:
x.go) of <name>.

First part
----------

1. One step that needs a
   second line
2. Two

    qmgrd start

3. Three

Below
-----

Key  Value
a|b  1

Second
------

A
    Use: Something rather long
    Limit: 100 MB

For a name in [brackets], run
qmgrd help NAME.
`
	if page, _ := m.Page("a"); page.Text(30) != want {
		t.Error(page.Text(30))
	}
	page, _ := m.Page("docs/a.md#first-part")
	if got := page.Text(80); !strings.HasPrefix(got, "A page: First part\n") || !strings.HasSuffix(got, "a|b  1\n") {
		t.Error(got)
	}
}

func TestLinkOutsideTheManualSaysWhereThePageIs(t *testing.T) {
	page, _ := New(fstest.MapFS{"a.md": {Data: []byte("See [the format](format/log.md#records).\n")}}).Page("a")
	if got, want := page.Text(100), "See the format (source tree or /usr/share/doc/qmgrd: docs/format/log.md).\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNamesOfPages(t *testing.T) {
	for name, want := range map[string]string{"Channels": "channels", "reference/channels": "reference/channels", "reasons": "reference/reasons",
		"QLOCAL": "mqsc/qlocal", "mqsc": "mqsc/index", "manual": Index, "docs/http.md": "http", "channels#nothing": "", "../README": "", "": "",
		"../go.mod": "", "/etc/passwd": ""} {
		if page, found := shipped.Page(name); found != (want != "") || found && page.Name != want {
			t.Errorf("%q: found is %v, want %q", name, found, want)
		}
	}
}

func TestEveryPageFitsATerminalAndItsLinksLeadSomewhere(t *testing.T) {
	sections := map[string]bool{}
	for _, s := range shipped.sections() {
		sections[s.name] = true
	}
	var check func(page string, nodes []Node)
	check = func(page string, nodes []Node) {
		for _, n := range nodes {
			if n.Tag == "a" && !sections[n.Link] {
				if _, found := shipped.Page(n.Link); !found {
					t.Errorf("%s links to %s", page, n.Link)
				}
			}
			check(page, n.Children)
		}
	}
	for _, name := range shipped.Names() {
		page, _ := shipped.Page(name)
		check(name, page.Blocks)
		for line := range strings.SplitSeq(page.Text(80), "\n") {
			if isCode := strings.HasPrefix(line, "    "); textwrap.Width(line) > 80 && !isCode {
				t.Errorf("%s: %q is too wide", name, line)
			}
		}
	}
}

func TestSearchExplainsCodesAndRanksSections(t *testing.T) {
	for query, want := range map[string][]string{
		"2035":                {"2035 MQRC_NOT_AUTHORIZED\n", "Remedy: grant the missing authority", "[troubleshooting#connecting]"},
		"0x7f3":               {"2035 MQRC_NOT_AUTHORIZED\n", "qmgrd top QM", "--user USER", "errors/AMQERR01.LOG"},
		"2085":                {"To see why: qmgrd top QM shows recent refusals"},
		"mqrc_q_full":         {"2053 MQRC_Q_FULL\n", "Meaning: the queue is full"},
		"2033":                {"Remedy: if CURDEPTH is not 0"},
		"AMQ8147E":            {"AMQ8147E: Object %1 not found.", "Quote names that contain lower-case letters"},
		"amq9202":             {"Action: ", "[reference/channels#log-entries]"},
		"poison messages":     {"Queues: Poison messages [queues#poison-messages]\n"},
		"NPMCLASS high route": {"[nonpersistent#along-a-route]"},
		"forgot password":     {"[security#changing-users]"},
		"rotation":            {"[security#changing-users]", "[security#renewing-a-certificate]"},
		"firewall":            {"[production#ports-for-a-firewall]"},
		"drain":               {"[maintenance]"},
	} {
		got := shipped.Search(query).Text(0, 5)
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("%s lacks %q:\n%s", query, text, got)
			}
		}
	}
	for _, query := range []string{"", " ", "qqqq", "AMQ0000", "poison qqqq", "oison"} {
		if r := shipped.Search(query); r.Total > 0 || r.Code != nil {
			t.Errorf("%q finds %+v", query, r)
		}
	}
	if r := shipped.Search("queue"); len(r.Hits) != MaxHits || r.Total <= MaxHits {
		t.Errorf("%d of %d hits", len(r.Hits), r.Total)
	}
}

func FuzzPagesAndQueries(f *testing.F) {
	f.Add("# T\n\n- a [b](#t) ![c](d.svg)\n  > e\n\n| 1 | 2 |\n|---|---|\n| 2035 |\n", "2035")
	f.Add("## É\n"+strings.Repeat("é ", 200)+"word", "WORD é")
	f.Fuzz(func(t *testing.T, source, query string) {
		m := New(fstest.MapFS{"troubleshooting.md": {Data: []byte(source)}})
		page, _ := m.Page("troubleshooting")
		page.Text(20)
		results := m.Search(query)
		results.Text(20, MaxHits)
		for _, hit := range results.Hits {
			if !strings.HasPrefix(hit.Name, page.Name) {
				t.Errorf("%q finds %q", query, hit.Name)
			}
		}
	})
}
