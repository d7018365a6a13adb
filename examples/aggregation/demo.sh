#!/usr/bin/env bash
# A four-leg booking with a timeout, a late reply, a kill -9 and a web service. qmgrd and runmqsc must be in PATH.
set -eu -o pipefail
cd "$(dirname "$0")"
QMGRD_DATA=$(mktemp -d)
export QMGRD_DATA
trap 'qmgrd stop DEMO -i -w >/dev/null 2>&1 || true; rm -rf "$QMGRD_DATA"' EXIT

step() { printf '\n== %s\n' "$1"; }
mqsc() { runmqsc -e DEMO <<<"$1"; }
book() { qmgrd put DEMO BOOKING.IN <<<"<Booking>$1</Booking>"; }
# expect QUEUE TEXT prints the next message, which must contain the text.
expect() { qmgrd get DEMO "$1" --count 1 --wait 60 | grep -F "$2"; }

retry() {
  for _ in $(seq 300); do
    "$@" >/dev/null 2>&1 && return
    sleep 0.1
  done
  "$@"
}

qmgrd start DEMO --create --detach --mqsc booking.mqsc --mqsc suppliers.mqsc >/dev/null

step 'All four suppliers answer'
book '<Id>1</Id>'
expect BOOKING.DONE complete

step 'The taxi supplier is down, so the booking times out after 2 seconds'
mqsc 'STOP FLOW(TAXI)' >/dev/null
book '<Id>2</Id><Timeout>2</Timeout>'
expect BOOKING.DONE timeout

step 'It comes back, and its late reply goes to BOOKING.LATE'
mqsc 'START FLOW(TAXI)' >/dev/null
expect BOOKING.LATE TAXI-2

step 'A third booking has three of its four replies'
mqsc 'STOP FLOW(TAXI)' >/dev/null
book '<Id>3</Id>'
retry mqsc 'DISPLAY AGGRSTATUS(BOOKING) TYPE(OPEN) WHERE(RECVD EQ 3)'
mqsc 'DISPLAY AGGRSTATUS(BOOKING) TYPE(OPEN)' | grep '^  '

step 'kill -9 and restart: the booking completes with the stored replies'
kill -9 "$(qmgrd status DEMO --json | sed 's/.*"pid":\([0-9]*\).*/\1/')"
retry qmgrd start DEMO --detach
mqsc 'START FLOW(TAXI)' >/dev/null
expect BOOKING.DONE complete

step 'The hotel becomes a web service on the HTTPS port, and an HTTPREQ node calls it'
qmgrd stop DEMO -w >/dev/null
qmgrd user add DEMO agency <<<demo-secret >/dev/null
mkdir -m 700 "$QMGRD_DATA/DEMO/credentials"
printf 'Authorization: Basic %s\nibm-mq-rest-csrf-token: 1\n' "$(printf agency:demo-secret | base64)" >"$QMGRD_DATA/DEMO/credentials/hotel"
printf 'SSL:\n   HTTPSKeyStore=%s\n' "$QMGRD_DATA/DEMO/https/tls.crt" >>"$QMGRD_DATA/DEMO/qm.ini"
qmgrd start DEMO --detach --http 127.0.0.1:0 >/dev/null
runmqsc -f webservice.mqsc --var "ADDRESS=$(qmgrd status DEMO --json | sed 's/.*"http":"\([^"]*\)".*/\1/')" DEMO >/dev/null
book '<Id>4</Id>'
expect BOOKING.DONE HOTEL-4

step 'It answers with status 404, which the fan-in tests'
mqsc 'STOP FLOW(HOTEL)' >/dev/null
book '<Id>5</Id>'
expect BOOKING.DONE failed
