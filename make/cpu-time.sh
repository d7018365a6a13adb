#!/usr/bin/env bash
# For go test -exec: runs a test program, and appends its user and system CPU seconds and its directory to the file TEST_CPU_FILE.
# That includes the processes that the program has waited for, but not detached queue managers, the compiler or the linker.
program=$1
shift

# With -exec, go test does not ask for the log of the test's inputs. It caches a result only if it finds that log beside the program.
run() { "$program" "-test.testlogfile=${program%/*}/testlog.txt" "$@" 2>&3 3>&-; }

TIMEFORMAT="%2U %2S ${PWD//%/%%}"
{ time run "$@"; } 3>&2 2>>"$TEST_CPU_FILE"
