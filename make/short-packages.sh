#!/usr/bin/env bash
# Lists the packages for go test -short. It leaves out those whose tests are all long, which would be linked only to skip them.
# A package without test files stays, so that it is compiled.
set -euo pipefail
cd "$(dirname "$0")/.."

format='{{.ImportPath}}{{range .TestGoFiles}}{{"\t"}}{{$.Dir}}/{{.}}{{end}}{{range .XTestGoFiles}}{{"\t"}}{{$.Dir}}/{{.}}{{end}}'
"${GO:-go}" list -buildvcs=false -f "$format" ./... | awk -F'\t' '
  function has_short_test(file,    line, begun, found, status) {
    while (!found && (status = (getline line < file)) > 0) {
      if (begun && line !~ /^\ttesttier\.Long\(t\)/) found = 1
      begun = line ~ /^func (Test|Fuzz|Example)/ && line !~ /^func TestMain\(/
    }
    close(file)
    return found || begun || status < 0
  }
  {
    wanted = NF == 1
    for (i = 2; i <= NF && !wanted; i++) wanted = has_short_test($i)
    if (wanted) print $1
  }'
