#!/usr/bin/env bash
# totals.sh CPU_FILE copies the output of go test as it arrives. It then adds the CPU times that cpu-time.sh has recorded, and the totals.
passed=0 failed=0
while IFS= read -r line; do
  printf '%s\n' "$line"
  case $line in
  $'ok  \t'*) passed=$((passed + 1)) ;;
  $'FAIL\t'*) failed=$((failed + 1)) ;;
  esac
done
if [ -s "$1" ]; then
  echo 'make test: CPU time of each package that was run, without compiling, linking and detached queue managers'
  while read -r user system dir; do
    [[ $user = [0-9]* ]] || continue # the shell's report of a test program that was killed
    hundredths=$((10#${user//[.,]/} + 10#${system//[.,]/}))
    printf '%6d.%d s  %s\n' $((hundredths / 100)) $((hundredths % 100 / 10)) "${dir#"$PWD"/}"
  done <"$1" | LC_ALL=C sort -n
fi
echo "make test: $passed packages passed, $failed failed, in $SECONDS s"
