package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSetupKeepsAnExistingSample(t *testing.T) {
	name := filepath.Join(t.TempDir(), "samples", "service.mqsc")
	for _, text := range []string{"first", "second"} {
		if err := addSample(name, text); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(name); string(got) != "first" {
			t.Errorf("after adding %q, the sample is %q, %v", text, got, err)
		}
	}
}
