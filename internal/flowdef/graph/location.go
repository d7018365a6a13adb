package graph

import (
	"fmt"
	"slices"
	"strings"
)

// Location is a plain path into one of a message's trees.
type Location struct {
	Tree string // Root, Body, LocalEnvironment or Environment
	Path []string
}

// ParseLocation reads "InputLocalEnvironment.A.B" or "$LocalEnvironment/A/B". The prefixes Input, Output and Result are
// dropped: the attribute that holds the location decides which message is meant.
func ParseLocation(text string) (Location, error) {
	parts := strings.Split(text, ".")
	if xpath, ok := strings.CutPrefix(text, "$"); ok {
		parts = strings.Split(xpath, "/")
	}
	if slices.Contains(parts, "") || strings.ContainsAny(text, `[](){}*:@" `) {
		return Location{}, fmt.Errorf("%q is not a plain path such as LocalEnvironment.A.B", text)
	}
	tree := parts[0]
	for _, prefix := range []string{"Input", "Output", "Result"} {
		tree = strings.TrimPrefix(tree, prefix)
	}
	if !slices.Contains([]string{"Root", "Body", "LocalEnvironment", "Environment"}, tree) {
		return Location{}, fmt.Errorf("%q does not start at Root, Body, LocalEnvironment or Environment", text)
	}
	return Location{Tree: tree, Path: parts[1:]}, nil
}
