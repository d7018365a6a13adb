#!/usr/bin/env bash
# make demo-ha: the active instance of a replicated queue manager loses its process and its disk while a client sends orders.
# BIN is the directory of the programs.
set -euo pipefail
work=$(mktemp -d)
hosts=$work/hosts
# shellcheck source=examples/nativeha.sh
. "$(dirname "$0")/nativeha.sh"
export PATH="$work/bin:${BIN:?}:$PATH" LC_ALL=C
unset QMGRD_QM MQ_QMGR_NAME MQ_DEV
bench=
trap '[ -z "$bench" ] || kill $bench || true; wait; stop_instances; rm -rf "$work"' EXIT
say() { printf '\n\033[1m== %s\033[0m\n' "$*"; }
qmgrd links "$work/bin" >/dev/null

cat >"$work/setup.mqsc" <<'MQSC'
DEFINE QLOCAL(ORDERS) DEFPSIST(YES) MAXDEPTH(999999) REPLACE
DEFINE CHANNEL(SHOP) CHLTYPE(SVRCONN) HBINT(3) MCAUSER('shop') REPLACE
SET CHLAUTH(SHOP) TYPE(BLOCKUSER) USERLIST('nobody') ACTION(REPLACE)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('shop') AUTHADD(CONNECT,INQ)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) PRINCIPAL('shop') AUTHADD(PUT,GET,INQ)
ALTER QMGR CONNAUTH(' ')
MQSC

# await_orders waits until the active instance has delivered orders in two intervals.
await_orders() {
  local seen=0 deadline=$((SECONDS + 120))
  until [ $seen = 2 ]; do
    [ $SECONDS -lt $deadline ] || { echo "no orders arrive" >&2; cat "$work/summary" >&2; exit 1; }
    if [[ $(on "$(active_instance)" qmgrd top QM1 --json --once --interval 500ms) =~ \"ORDERS\"[^}]*\"getsPerSecond\":([1-9][0-9]*) ]]; then
      seen=$((seen + 1))
    fi
  done
  echo "${BASH_REMATCH[1]} orders arrive in a second"
}

say "Start three instances, each with its own directory"
choose_ports
client=(--connect "$(client_addresses 127.0.0.1:%s)" --channel SHOP)
for name in "${instances[@]}"; do
  create_instance "$name"
  start_instance "$name" --mqsc "$work/setup.mqsc"
done
active=$(active_instance 3/3)
on "$active" dspmq -o nativeha -x

say "Send persistent orders to all three addresses"
qmgrd bench QM1 ORDERS "${client[@]}" --persistent --rate 100 --duration 600 --wait 120 >"$work/summary" 2>&1 &
bench=$!
await_orders

say "Kill the active instance and delete its directory"
active=$(active_instance 3/3)
destroy_instance "$active"
await_orders
on "$(active_instance)" dspmq -o nativeha -x

say "Create $active again, empty; it copies the data from the others"
create_instance "$active"
start_instance "$active" --mqsc "$work/setup.mqsc"
on "$(active_instance 3/3)" dspmq -o nativeha -x

say "Count"
kill $bench
status=0
wait $bench || status=$?
bench=
cat "$work/summary"
exit $status
