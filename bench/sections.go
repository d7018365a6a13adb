package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"
)

var sectionNames = flag.String("sections", "rates,parts,distance,disk,selectors,scaling,commands", "with -page: the sections to measure")

// A section is a part of the performance page that can be measured and rewritten alone.
type section struct {
	peers   []string
	measure func(*matrix) error
	tables  func(*matrix) string
}

var sections = map[string]section{
	"rates":     {comparedPeers(), (*matrix).compareRates, func(m *matrix) string { return m.rateTable(m.d.String()) + m.backlogTable() }},
	"parts":     {peersOf(parts), func(m *matrix) error { return m.measureParts("all", nil) }, (*matrix).partTables},
	"distance":  {distantPeers, (*matrix).compareDistant, func(m *matrix) string { return m.rateTable(rounded(channelBacklog) + " messages") }},
	"disk":      {diskPeers, (*matrix).compareDisk, (*matrix).diskTable},
	"selectors": {nil, (*matrix).compareSelectors, func(m *matrix) string { return m.rateTable(m.d.String()) }},
	"scaling":   {nil, (*matrix).measureScaling, (*matrix).scalingTable},
	"commands":  {nil, (*matrix).measureCommands, (*matrix).commandTable},
}

// checkSection finds what would otherwise fail only after the measurements.
func checkSection(name string) error {
	s, ok := sections[name]
	if !ok {
		return fmt.Errorf("no section %q: choose rates, parts, distance, disk, selectors, scaling or commands", name)
	}
	if err := allAvailable(s.peers); err != nil {
		return err
	}
	_, _, err := splitPage(*pageFile, name)
	return err
}

// runSections leaves a section of the page unchanged unless all its measurements succeed.
func runSections(base string, d time.Duration, reps int) ([]Result, error) {
	names := strings.Split(*sectionNames, ",")
	for _, name := range names {
		if err := checkSection(name); err != nil {
			return nil, err
		}
	}
	var all []Result
	var errs error
	for _, name := range names {
		dir, err := os.MkdirTemp(base, "bench-")
		if err != nil {
			return all, errors.Join(errs, err)
		}
		m := &matrix{dir: dir, d: d, reps: reps, out: results{at: map[string]int{}}}
		err = sections[name].measure(m)
		all = append(all, m.out.order...)
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("%w\nthe servers' logs are in %s", err, dir))
			continue
		}
		errs = errors.Join(errs, m.writeSection(*pageFile, name), os.RemoveAll(dir))
	}
	return all, errors.Join(errs, updateReadme(*sourceRoot, *pageFile))
}
