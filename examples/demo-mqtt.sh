#!/usr/bin/env bash
# make demo-mqtt: a sensor's event reaches a queue, and a command waits for a lamp across a kill of the queue manager.
# BIN is the directory of the programs.
set -euo pipefail
# shellcheck source=examples/network.sh
. "$(dirname "$0")/network.sh"
command -v mosquitto_sub >/dev/null || die "This needs mosquitto_pub and mosquitto_sub (Debian: mosquitto-clients)."
work=$(mktemp -d)
export QMGRD_DATA="$work/data" PATH="${BIN:?}:$PATH"
unset QMGRD_QM MQ_QMGR_NAME MQ_DEV
trap 'stop_managers; rm -rf "$work"' EXIT
say() { printf '\n\033[1m== %s\033[0m\n' "$*"; }

# device PROGRAM ARGUMENT... prints and runs a Mosquitto client.
device() {
  echo "\$ $*" >&2
  "$@" -h 127.0.0.1 -p "$port" -u device -P demo-secret
}

# expect TEXT COMMAND... shows the command's output, which must be the text.
expect() {
  local output
  output=$("${@:2}")
  [ "$output" = "$1" ] || die "expected '$1', got '$output'"
  echo "$output"
}

say "Open an MQTT channel for the user device"
start_manager QM1
echo demo-secret | qmgrd user add QM1 device
mqsc QM1 'REFRESH SECURITY'
mqsc QM1 "SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHADD(PUB,SUB)"
for _ in $(seq 20); do # until the port is free
  port=$((12000 + RANDOM % 8000))
  mqsc QM1 "DEFINE CHANNEL(DEVICES) CHLTYPE(MQTT) PORT($port) LOCLADDR('127.0.0.1') REPLACE"
  if (mqsc QM1 'START CHANNEL(DEVICES) CHLTYPE(MQTT)'); then break; fi
done

say "A sensor publishes, and a subscription puts the event on a queue"
mqsc QM1 'DEFINE QLOCAL(EVENTS)'
mqsc QM1 "DEFINE SUB(HOME) TOPICSTR('home/#') DEST(EVENTS)"
device mosquitto_pub -i sensor1 -q 1 -r -t home/door -m shut
echo '$ qmgrd get QM1 EVENTS'
expect shut qmgrd get QM1 EVENTS

say "A lamp subscribes and goes away; an MQ application publishes a command"
device mosquitto_sub -c -i lamp1 -q 2 -t 'lamps/#' -E
echo '$ echo on | qmgrd publish QM1 lamps/1 --persistent'
echo on | qmgrd publish QM1 lamps/1 --persistent

say "Kill the queue manager and start it again; the command and the retained event are still there"
pid=$(qmgrd status QM1 --json | sed 's/.*"pid":\([0-9]*\).*/\1/')
kill -9 "$pid"
while qmgrd status QM1 --json 2>/dev/null | grep -q "\"pid\":$pid"; do sleep 0.1; done
qmgrd start QM1 --detach
expect 'lamps/1 on' device mosquitto_sub -c -i lamp1 -q 2 -t 'lamps/#' -v -C 1 -W 60
expect 'home/door shut' device mosquitto_sub -V 5 -t 'home/#' -v -C 1 -W 60
qmgrd topics QM1
