#!/usr/bin/env bash
# Copies the output of go test as it arrives, and adds one line of totals.
passed=0 failed=0
while IFS= read -r line; do
  printf '%s\n' "$line"
  case $line in
  $'ok  \t'*) passed=$((passed + 1)) ;;
  $'FAIL\t'*) failed=$((failed + 1)) ;;
  esac
done
echo "make test: $passed packages passed, $failed failed, in $SECONDS s"
