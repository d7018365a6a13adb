package config

import (
	"os"
	"path/filepath"
	"testing"
)

func TestDigestChangesWithEachFileThatIsRead(t *testing.T) {
	dir, overrides := t.TempDir(), t.TempDir()
	seen := map[Digest]bool{DigestOf(dir, "more.ini", overrides): true}
	for _, name := range []string{filepath.Join(dir, FileName), filepath.Join(dir, "more.ini"), filepath.Join(overrides, "a.ini")} {
		for _, text := range []string{"a", "b"} {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			digest := DigestOf(dir, "more.ini", overrides)
			if seen[digest] || digest != DigestOf(dir, "more.ini", overrides) {
				t.Errorf("after %s has %q", name, text)
			}
			seen[digest] = true
		}
	}
}
