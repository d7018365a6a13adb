#!/usr/bin/env bash
# saved.sh OLD NEW: two qmgrd programs take turns with a backlog of NPMCLASS(HIGH) messages, most of which do not fit in memory.
# It runs in an empty directory.
set -euxo pipefail
old=$1 new=$2
export QMGRD_DATA=$PWD/d
trap 'kill -9 $(jobs -p) 2>/dev/null || true' EXIT
start() {
  "$1" start QM1 --mqsc define.mqsc &
  until "$1" browse QM1 SYSTEM.DEFAULT.LOCAL.QUEUE >/dev/null 2>&1; do kill -0 $!; sleep 0.1; done
}
stop() { "$1" stop QM1 -w; wait; }

echo 'DEFINE QLOCAL(HIGH) NPMCLASS(HIGH) MAXDEPTH(99999) REPLACE' >define.mqsc
"$old" create QM1
printf 'Store:\n MemoryLimit=1M\n' >>"$QMGRD_DATA/QM1/qm.ini"
for program in "$old" "$new" "$old" "$new"; do
  start "$program"
  for width in 10 1000 100000; do
    head -c $((width < 100 ? 7500 : 1500000)) /dev/urandom | base64 -w $width | tee -a put | "$program" put QM1 HIGH
  done
  "$program" get QM1 HIGH --count 1500 >>got
  stop "$program"
  "$old" check QM1
  "$new" check QM1
done
start "$old"
"$old" get QM1 HIGH >>got
stop "$old"
cmp put got
