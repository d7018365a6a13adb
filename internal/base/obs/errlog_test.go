package obs

import (
	"regexp"
	"strings"
	"testing"
)

// Collectors join the lines of an entry, and then expect these fields in this order, and both sections.
func TestErrorLogEntriesHaveTheLayoutThatCollectorsParse(t *testing.T) {
	layout := regexp.MustCompile(`^\S+ \S+ [AP]M - Process\(\d+\) User\(\S+\) Program\(qmgrd\) Host\(\S*\) Installation\(\w+\) VRMF\([\d.]+\) ` +
		`QMgr\(QM1\) Time\(\S+\)( CommentInsert1\(.*\))? AMQ\d{4}[A-Z]: text EXPLANATION:( .*)? ACTION:( .*)? -+$`)
	log, err := OpenErrorLog(t.TempDir(), "QM1", "9.4.1.0", 0, fixed)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	for id, fields := range map[string]map[string]any{"AMQ5051I": {"channel": "A.B", "port": 1414}, "AMQ0001E": nil} {
		if line := strings.Join(strings.Fields(string(log.entry(id, "text", fields))), " "); !layout.MatchString(line) {
			t.Errorf("a collector cannot parse %q", line)
		}
	}
}

// Collectors end the text before the first later word that ends in a colon.
func TestColonsDoNotEndTheTextForCollectorsAndAreReadBack(t *testing.T) {
	log, err := OpenErrorLog(t.TempDir(), "QM1", "9.4.1.0", 0, fixed)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	shipped := regexp.MustCompile(`AMQ9202E: .*? (\S+:) `)
	for _, text := range []string{"channel A at h:1: dial tcp: refused", "MQOPEN: no: way", "ends with:", "a : b :c", "a b: : c", "one:"} {
		entry := string(log.entry("AMQ9202E", text, nil))
		if heading := shipped.FindStringSubmatch(strings.Join(strings.Fields(entry), " "))[1]; heading != "EXPLANATION:" {
			t.Errorf("a collector cuts %q at %q", text, heading)
		}
		if e, _ := ParseErrorLogEntry(entry); e.Text != text {
			t.Errorf("%q was read back as %q", text, e.Text)
		}
	}
}
