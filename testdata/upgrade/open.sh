#!/usr/bin/env bash
# open.sh OLD NEW stopped|killed|backup [pinned [shared [patched]]]: the qmgrd program NEW must find everything that OLD stored.
# It runs in an empty directory.
# With "pinned", OLD must have left message bodies in pinned files. With "shared", it also has publications whose subscribers share
# their bodies, and one subscriber has consumed a part. With "patched", OLD must have stored their headers as patches.
set -euxo pipefail
old=$1 new=$2 how=$3 subscribers=${5:+1 2 3}
export QMGRD_DATA=$PWD/d
trap 'kill -9 $(jobs -p) 2>/dev/null || true' EXIT
start() {
  "$1" start QM1 "${@:2}" &
  until "$1" browse QM1 SHORT >/dev/null 2>&1; do kill -0 $!; sleep 0.1; done
}
stop() { "$1" stop QM1 -w; wait; }
fill() {
  seq 100 | tee -a short | "$1" put QM1 SHORT
  for size in 20000 120000 1700000 3000000 6000000; do
    head -c $size /dev/urandom | tee -a long | "$1" put QM1 LONG --file
  done
  [ -n "$subscribers" ] || return 0
  for size in 100 3000 20000 1700000; do
    head -c $size /dev/urandom | tee -a published | "$1" publish QM1 news --file --persistent
  done
  "$1" get QM1 SUB1 --file --count 3 >>consumed
}

cat >define.mqsc <<MQSC
ALTER QMGR MAXMSGL(10000000)
DEFINE QLOCAL(LONG) DEFPSIST(YES) MAXMSGL(10000000)
DEFINE QLOCAL(SHORT) DEFPSIST(YES)
MQSC
for i in $subscribers; do
  printf '%s\n' "DEFINE QLOCAL(SUB$i)" "DEFINE SUB(SUB$i) TOPICSTR('news') DEST(SUB$i) PSPROP(NONE)" >>define.mqsc
done
start "$old" --create --mqsc define.mqsc
fill "$old"
stop "$old" # these messages are now in state.db, and the next ones will be in the log
[ "${4:-}" != pinned ] || [ "$(cut -d' ' -f2 "$QMGRD_DATA/QM1/meta/format")" -ge 5 ]
[ "${6:-}" != patched ] || grep -x 'qmgrd-store 7' "$QMGRD_DATA/QM1/meta/format"
start "$old"
fill "$old"
case $how in
stopped) stop "$old" ;;
killed) kill -9 $! && wait ;;
backup)
  "$old" backup QM1 -o archive
  stop "$old"
  rm -r "$QMGRD_DATA/QM1"
  "$new" restore archive
  ;;
esac

start "$new"
fill "$new"
stop "$new"
"$new" check QM1
format=5
if [ "$(wc -w <<<"$subscribers")" -ge 3 ]; then format=7; fi # a publication's headers are patches from its third copy
grep -x "qmgrd-store $format" "$QMGRD_DATA/QM1/meta/format"
start "$new"
"$new" get QM1 SHORT | cmp - short
"$new" get QM1 LONG --file | cmp - long
for i in $subscribers; do
  "$new" get QM1 "SUB$i" --file | cat consumed - | cmp - published
  : >consumed
done
stop "$new"
