// Command gen writes libmqm's C headers and COBOL copybooks, and the Go structures of package abi, from one set of tables.
package main

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
)

func main() {
	inc := flag.String("inc", "", "write the headers and copybooks to this `directory`")
	goFile := flag.String("go", "", "write the Go structures to this `file`")
	cFile := flag.String("c", "", "write the library's private tables to this `file`")
	flag.Parse()
	if flag.NArg() > 0 || *inc == "" && *goFile == "" && *cFile == "" {
		flag.Usage()
		os.Exit(2)
	}
	if err := run(*inc, *goFile, *cFile); err != nil {
		fmt.Fprintln(os.Stderr, "gen:", err)
		os.Exit(1)
	}
}

func run(inc, goFile, cFile string) error {
	m, err := load()
	if err != nil {
		return err
	}
	if inc != "" {
		files := m.cHeaders()
		maps.Copy(files, m.copybooks())
		for name, text := range files {
			if err := write(filepath.Join(inc, name), []byte(text)); err != nil {
				return err
			}
		}
	}
	if cFile != "" {
		if err := write(cFile, m.libraryTables()); err != nil {
			return err
		}
	}
	if goFile == "" {
		return nil
	}
	source, err := m.goSource()
	if err != nil {
		return err
	}
	return write(goFile, source)
}

func write(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}
