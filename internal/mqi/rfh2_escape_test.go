package mqi

import (
	"bytes"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi/surrogates"
)

func withFolders(t testing.TB, format string, rest []byte, folders ...string) []byte {
	h := RFH2{Encoding: MQENC_NATIVE, CodedCharSetID: 1208, Format: format, NameValueCCSID: 1208, Folders: folders}
	data, err := h.Append(nil, NativeCoding(1208))
	if err != nil {
		t.Fatal(err)
	}
	return append(data, rest...)
}

func rfh2MD() *MD {
	return &MD{Format: MQFMT_RF_HEADER_2, Encoding: MQENC_NATIVE, CodedCharSetID: 1208}
}

func TestFoldersAreWrittenWithReferencesAndReadInEveryForm(t *testing.T) {
	const escaped = "<usr><v>&#x1f69a;é</v></usr>"
	if got := PropFolders([]Property{{Name: "v", Value: PropString("🚚é"), PD: DefaultPD()}}); !slices.Equal(got, []string{escaped}) {
		t.Errorf("the folders are %q", got)
	}
	for _, folder := range []string{escaped, "<usr><v>🚚é</v></usr>", surrogates.Split("<usr><v>🚚é</v></usr>")} {
		props, _, err := SplitProps(rfh2MD(), withFolders(t, MQFMT_STRING, nil, folder), true)
		if err != nil || len(props) != 1 || props[0].Value.Text != "🚚é" {
			t.Errorf("%q gives %v and %v", folder, props, err)
		}
	}
}

func TestFoldersForJMSChangesOnlyFolders(t *testing.T) {
	message := func(first, second string) []byte {
		inner := withFolders(t, MQFMT_STRING, []byte("🚚"), "<usr><v>"+second+"</v></usr>")
		return withFolders(t, MQFMT_RF_HEADER_2, inner, "<psc><Topic>"+first+"</Topic></psc>")
	}
	for _, c := range [][2][]byte{{message("🚚", "a"), message("&#x1f69a;", "a")}, {message("a", "🚚"), message("a", "&#x1f69a;")}} {
		if got := FoldersForJMS(rfh2MD(), c[0]); !bytes.Equal(got, c[1]) {
			t.Errorf("got %q, want %q", got, c[1])
		}
	}
	topic := func(text string) []byte { return withFolders(t, MQFMT_STRING, nil, "<mqps><Top>"+text+"</Top></mqps>") }
	got, want := FoldersForJMS(rfh2MD(), topic("&#x1f69a;🚚&#x0003c;")), topic(surrogates.Split("🚚🚚&#x0003c;"))
	if !bytes.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if plain := message("a", "é"); !same(FoldersForJMS(rfh2MD(), plain), plain) {
		t.Error("a message that needs no change was copied")
	}
}

func FuzzFoldersForJMS(f *testing.F) {
	f.Add(withFolders(f, MQFMT_STRING, []byte("body"), "<usr><v>🚚</v></usr>"))
	f.Fuzz(func(t *testing.T, data []byte) {
		once := FoldersForJMS(rfh2MD(), data)
		if twice := FoldersForJMS(rfh2MD(), once); !bytes.Equal(once, twice) {
			t.Fatalf("%q becomes %q, and then %q", data, once, twice)
		}
	})
}
