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
trap 'touch "$work/stop"; wait; stop_instances; rm -rf "$work"' EXIT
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

# send puts numbered orders through any instance that accepts clients, and records when each acknowledged one began and ended.
send() {
  local n=0 began
  until [ -e "$work/stop" ]; do
    n=$((n + 1)) began=$EPOCHREALTIME
    if echo $n | qmgrd put QM1 ORDERS "${client[@]}" 2>/dev/null; then echo "$n $began $EPOCHREALTIME" >>"$work/acknowledged"; fi
  done
}
await_orders() {
  local target=$(($(wc -l <"$work/acknowledged") + $1)) deadline=$((SECONDS + 120))
  until [ "$(wc -l <"$work/acknowledged")" -ge $target ]; do
    [ $SECONDS -lt $deadline ] || { echo "no orders are acknowledged" >&2; exit 1; }
    sleep 0.1
  done
  echo "$(wc -l <"$work/acknowledged") orders acknowledged"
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
touch "$work/acknowledged"
send &
await_orders 100

say "Kill the active instance and delete its directory"
active=$(active_instance 3/3)
killed=$EPOCHREALTIME
destroy_instance "$active"
gone=$EPOCHREALTIME
await_orders 100
on "$(active_instance)" dspmq -o nativeha -x

say "Create $active again, empty; it copies the data from the others"
create_instance "$active"
start_instance "$active" --mqsc "$work/setup.mqsc"
on "$(active_instance 3/3)" dspmq -o nativeha -x

say "Count"
touch "$work/stop"
wait
on "$(active_instance)" qmgrd browse QM1 ORDERS >"$work/got"
lost=$(cut -d' ' -f1 "$work/acknowledged" | grep -cvxFf "$work/got" || true)
doubled=$(sort "$work/got" | uniq -d | grep -c . || true)
failover=$(awk -v killed="$killed" -v gone="$gone" '$2 > gone { printf "%.1f", $3 - killed; exit }' "$work/acknowledged")
echo "acknowledged $(wc -l <"$work/acknowledged"), lost $lost, doubled $doubled, failover $failover s"
[ "$lost$doubled" = 00 ]
