#!/usr/bin/env bash
# make demo-console: the network of make demo runs under light traffic, with HUB's web console, until Ctrl-C.
# BIN is the directory of the programs.
set -euo pipefail
# shellcheck source=examples/shop.sh
. "$(dirname "$0")/shop.sh"
trap 'exit 0' INT TERM

# traffic N sends the messages of one round, and gets those that have arrived. The leak is bounded, because its publications expire.
traffic() {
  echo paid | qmgrd publish HUB "orders/$1/state" --retain --expiry 36000
  echo $((RANDOM % 100)) | qmgrd publish HUB prices/apples --persistent
  seq 5 | qmgrd put HUB PARCELS
  if (($1 % 5 == 1)); then head -c 100000 /dev/zero | qmgrd put HUB PARCELS --file; fi
  echo "<Booking><Id>$1</Id></Booking>" | qmgrd put HUB BOOKING.IN
  qmgrd get SHOP PRICES
  qmgrd get DEPOT PARCELS
  qmgrd get HUB BOOKING.DONE
}

echo 'Starting three queue managers: HUB and DEPOT form a queue-sharing group, and SHOP is a child of HUB.'
password=$(od -An -N12 -tx1 /dev/urandom | tr -d ' \n')
{
  create_network
  # The Network page asks each queue manager under the user's name.
  for qm in HUB DEPOT SHOP; do qmgrd user add $qm admin --group mqm <<<"$password"; done
  start_network --http 127.0.0.1:0
  traffic 1
} >/dev/null
address=$(qmgrd status HUB --json | sed 's/.*"http":"\([^"]*\)".*/\1/')

cat <<END

  Console   https://$address/console/
  User      admin
  Password  $password

The browser will warn about the certificate, which HUB has generated for itself.
Topics shows a leak below orders, Network the three queue managers, and Flows an aggregation.
In another terminal, try: $BIN/qmgrd top HUB --data $QMGRD_DATA

Press Ctrl-C to stop the queue managers and delete their data.
END

# A user who disables a queue in the console makes a command fail. The traffic goes on, and an error is printed when it changes.
reported=''
for ((round = 2; ; round++)); do
  sleep 2
  errors=$(traffic $round 2>&1 >/dev/null) || true
  if [ -n "$errors" ] && [ "$errors" != "$reported" ]; then echo "$errors" >&2; fi
  reported=$errors
done
