package testnet

import (
	"regexp"
	"strconv"
)

// Metric returns the value of a metric that has no labels.
func (n *Node) Metric(name string) float64 {
	match := regexp.MustCompile(`(?m)^` + name + ` (.*)`).FindSubmatch(n.Request("GET", "/metrics"))
	if match == nil {
		n.t.Fatalf("there is no metric %s", name)
	}
	value, err := strconv.ParseFloat(string(match[1]), 64)
	n.check(err)
	return value
}
