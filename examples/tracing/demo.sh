#!/usr/bin/env bash
# Shows one booking in Jaeger: the hotel is slow, and the taxi is too late. qmgrd and runmqsc must be in PATH, and JAEGER set.
set -eu -o pipefail
cd "$(dirname "$0")"
# shellcheck source=examples/network.sh
. ../network.sh
# shellcheck source=examples/tracing/jaeger.sh
. ./jaeger.sh
QMGRD_DATA=$(mktemp -d)
export QMGRD_DATA
trap 'stop_managers; stop_jaeger; rm -rf "$QMGRD_DATA"' EXIT

random_hex() { od -An -N"$1" -tx1 /dev/urandom | tr -d ' \n'; }
nanos() { jq -nr '"\(now * 1000 | floor)000000"'; }

start_jaeger
start_manager SHOP
start_manager AGENCY --mqsc ../aggregation/booking.mqsc --mqsc ../aggregation/suppliers.mqsc
channel SHOP AGENCY >/dev/null
mqsc SHOP 'DEFINE QREMOTE(BOOKINGS) RNAME(BOOKING.IN) RQMNAME(AGENCY) DEFPSIST(YES)'
for qm in SHOP AGENCY; do mqsc $qm 'ALTER QMGR OTELTRAC(ON)'; done
for flow in HOTEL TAXI; do mqsc AGENCY "STOP FLOW($flow)"; done

trace=$(random_hex 16) span=$(random_hex 8) start=$(nanos)
qmgrd put SHOP BOOKINGS --property "traceparent=00-$trace-$span-01" <<<'<Booking><Id>1</Id><Timeout>2</Timeout></Booking>'
sleep 0.7
mqsc AGENCY 'START FLOW(HOTEL)'
qmgrd get AGENCY BOOKING.DONE --count 1 --wait 60
# An instrumented application would set the property and report this span itself.
request -o /dev/null -H 'Content-Type: application/json' -d @- "$OTEL_EXPORTER_OTLP_ENDPOINT/v1/traces" <<END
{"resourceSpans": [{"resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "customer"}}]}, "scopeSpans": [{"spans": [
  {"traceId": "$trace", "spanId": "$span", "name": "book a trip", "startTimeUnixNano": "$start", "endTimeUnixNano": "$(nanos)"}]}]}]}
END
sleep 0.5
mqsc AGENCY 'START FLOW(TAXI)'

printf '\nThe trace, from Jaeger:\n'
show_trace "$trace" 'book a trip' 'hop SHOP.AGENCY' 'request Taxi (timeout)' 'late reply Taxi'
if [ -t 0 ]; then
  printf '\nAs JSON: %s\nIf your Jaeger has the web UI: %s\n' "$jaeger/api/traces/$trace" "$jaeger/trace/$trace"
  read -rp 'Press Enter to stop. '
fi
