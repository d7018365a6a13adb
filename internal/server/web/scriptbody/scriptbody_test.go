package scriptbody

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
)

func bodyWith(size int) string {
	return `[{"name":"s","text":"` + strings.Repeat("AAAA", size/3) + `"}]`
}

func post(limit *Limit, body io.Reader) (scripts []diff.Script, release func(), err error) {
	release, err = limit.Decode(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", body), &scripts, &scripts, "scripts")
	return scripts, release, err
}

func TestScriptsCanTakeThreeSeventhsOfTheMemoryLimit(t *testing.T) {
	for name, reader := range map[string]func(string) io.Reader{
		"known length":   func(body string) io.Reader { return strings.NewReader(body) },
		"unknown length": func(body string) io.Reader { return io.MultiReader(strings.NewReader(body)) },
	} {
		t.Run(name, func(t *testing.T) {
			limit := NewLimit(7 << 20)
			for range 2 { // a refused request, a malformed one and a finished one all release their share
				_, _, err := post(limit, reader(bodyWith(1 << 20)[:1<<20]))
				if err == nil || !strings.Contains(err.Error(), "unexpected EOF") {
					t.Fatalf("a request that was cut off got %v", err)
				}
				_, release, err := post(limit, reader(bodyWith(3<<20-500)))
				if err != nil {
					t.Fatal(err)
				}
				_, _, err = post(limit, reader(bodyWith(600)))
				if err == nil || !strings.Contains(err.Error(), "limit of 7 MiB, which allows 3 MiB") {
					t.Fatalf("a request beyond the limit got %v", err)
				}
				release()
			}
		})
	}
}

func TestMemoryFollowsTheSizeOfAScript(t *testing.T) {
	const size = 6 << 20
	for name, c := range map[string]struct {
		body    io.Reader
		percent uint64
	}{
		"known length":   {strings.NewReader(bodyWith(size)), 110},
		"capital key":    {strings.NewReader(strings.Replace(bodyWith(size), "text", "Text", 1)), 110},
		"unknown length": {io.MultiReader(strings.NewReader(bodyWith(size))), 215},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		scripts, _, err := post(NewLimit(1<<30), c.body)
		runtime.ReadMemStats(&after)
		if err != nil || len(scripts[0].Text) != size {
			t.Fatalf("%s: %v", name, err)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > size/100*c.percent {
			t.Errorf("%s: %d bytes were allocated for %d", name, allocated, size)
		}
	}
}

func TestEmptyScriptsCountTowardsTheLimit(t *testing.T) {
	_, _, err := post(NewLimit(7<<20), strings.NewReader("["+strings.Repeat("{},", 100_000)+"{}]"))
	if err == nil || !strings.Contains(err.Error(), "do not fit") {
		t.Fatalf("got %v", err)
	}
}

func TestMalformedTextIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		`QU*D`:      "not valid base64",
		`QUJ`:       "not valid base64",
		`QUJ\u00e9`: "not valid base64",
		`QUJ\"`:     "not valid base64",
		`QUJ\q`:     "escape",
	} {
		_, _, err := post(NewLimit(1<<20), strings.NewReader(`[{"text":"`+text+`"}]`))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func FuzzDecodeAgreesWithEncodingJSON(f *testing.F) {
	for _, body := range []string{
		`[{"name":"a","text":"QUJD"},null,{"text" : "RA==", "name":"text"},{"text":""},{"text":null,"name":"QUJD"}]`,
		`[{"name":"text","text":"QUJD","text":"RA=="}]`,
		`[{"name":"\"text\":\"QUJD\\","Text":"QUJD"},{"te\u0078t":"RA=="},{"text":[65,66]}]`,
		`[{"text":"\/\u002B8\u003d"},{"text":"QU\r\nJD\n"}] "text":"*`,
		`[{"text":"RA==QUJD"}]`,
		"[{\"text\":\"QU\nJD\"}]",
		`[{"text":"QUJD","other":1}]`,
		`[{"text""QUJD"}]`,
		`[{"text":"QUJD\`,
		bodyWith(9000),
	} {
		f.Add(body, false)
		f.Add(body, true)
	}
	f.Fuzz(func(t *testing.T, body string, byBytes bool) {
		var want []diff.Script
		decoder := json.NewDecoder(strings.NewReader(body))
		decoder.DisallowUnknownFields()
		wantErr := decoder.Decode(&want)

		var reader io.Reader = strings.NewReader(body)
		if byBytes {
			reader = iotest.OneByteReader(reader)
		}
		got, _, err := post(NewLimit(1<<30), reader)
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("got error %v, want %v", err, wantErr)
		}
		same := func(a, b diff.Script) bool { return a.Name == b.Name && bytes.Equal(a.Text, b.Text) }
		if err == nil && !slices.EqualFunc(got, want, same) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}
