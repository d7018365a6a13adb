#!/usr/bin/env bash
# make demo: the topic tree, NPMCLASS, the system queues of a hierarchy, intra-group queuing and aggregation, on three queue managers.
# It fails at the first wrong result. BIN is the directory of the programs.
set -euo pipefail
# shellcheck source=examples/shop.sh
. "$(dirname "$0")/shop.sh"

bold='' plain=''
if [ -t 1 ] && [ -z "${NO_COLOR:-}" ]; then bold=$'\033[1m' plain=$'\033[0m'; fi
say() { printf '\n%s== %s%s\n' "$bold" "$*" "$plain"; }

# run COMMAND prints and runs a line of shell. Its output is in $output.
run() {
  echo "\$ $1"
  output=$(eval "$1") || die "demo: that command failed" "$output"
}

# prints COMMAND TEXT runs a command, whose whole output must be the text.
prints() {
  run "$1"
  [ "$output" = "$2" ] || die "demo: expected '$2', but got:" "$output"
  echo "$output"
}

# shows QM COMMAND PATTERN waits until the reply to a DISPLAY command has the attributes of the pattern, and prints those.
shows() {
  local deadline=$((SECONDS + 60))
  until output=$(runmqsc -e "$1" <<<"$2" | tr -s ' \n' ' ') && [[ $output =~ $3 ]]; do
    [ $SECONDS -lt $deadline ] || die "demo: $2 on $1 never showed $3:" "$output"
    sleep 0.2
  done
  echo "$1> $2  ->  ${BASH_REMATCH[0]}"
}

# restart_shop repeats the start, because a killed process holds its lock and its port until it has gone.
restart_shop() {
  local deadline=$((SECONDS + 60)) start=(qmgrd start SHOP --listen "127.0.0.1:$(port_of SHOP)" --detach)
  echo "\$ ${start[*]}"
  until output=$("${start[@]}" 2>&1); do
    [ $SECONDS -lt $deadline ] || die "demo: SHOP did not start:" "$output"
    sleep 0.2
  done
}

topic_tree() {
  say '1. A topic tree leaks: HUB retains a publication for each of 40 orders'
  for n in $(seq 40); do echo paid | qmgrd publish HUB "orders/$n/state" --retain; done
  run 'qmgrd topics HUB orders'
  [[ $output = *'81 topics: 40 retained publications'* ]] || die 'demo: the leak was not found:' "$output"
  grep -E '^(BRANCH|orders|Remedy)' <<<"$output"
  shows HUB 'DISPLAY PUBSUB TPCOUNT' 'TPCOUNT\([0-9]+\)'
  local count=${BASH_REMATCH[0]//[^0-9]/}
  run 'qmgrd topics HUB orders --remedy | runmqsc HUB'
  grep AMQ8758I <<<"$output" || die 'demo: nothing was cleared:' "$output"
  mqsc HUB 'ALTER QMGR TREELIFE(1)'
  shows HUB 'DISPLAY PUBSUB TPCOUNT' "TPCOUNT\\($((count - 81))\\)"
}

persistence() {
  say '2. With NPMCLASS(HIGH) a nonpersistent message survives a stop; a persistent one survives kill -9'
  shows SHOP 'DISPLAY QLOCAL(QUOTES) NPMCLASS' 'NPMCLASS\(HIGH\)'
  run 'echo apples 42 | qmgrd put SHOP QUOTES --persistent=false'
  run 'qmgrd stop SHOP -w'
  restart_shop
  prints 'qmgrd get SHOP QUOTES' 'apples 42'
  run 'echo pears 17 | qmgrd put SHOP QUOTES --persistent'
  run "kill -9 $(qmgrd status SHOP --json | sed 's/.*"pid":\([0-9]*\).*/\1/')"
  restart_shop
  prints 'qmgrd get SHOP QUOTES' 'pears 17'
}

system_queue() {
  say '3. A publication from HUB waits for a disabled system queue on SHOP, and then arrives'
  mqsc SHOP 'ALTER QLOCAL(SYSTEM.INTER.QMGR.PUBS) GET(DISABLED)'
  run 'echo plums 23 | qmgrd publish HUB prices/plums --persistent'
  shows SHOP 'DISPLAY QLOCAL(SYSTEM.INTER.QMGR.PUBS) CURDEPTH' 'CURDEPTH\(1\)'
  shows SHOP 'DISPLAY QLOCAL(PRICES) CURDEPTH' 'CURDEPTH\(0\)'
  mqsc SHOP 'ALTER QLOCAL(SYSTEM.INTER.QMGR.PUBS) GET(ENABLED)'
  prints 'qmgrd get SHOP PRICES --count 1 --wait 60' 'plums 23'
}

# The first small message goes through etcd, as do others while DEPOT is slow. So only the sum of those two paths is fixed.
intra_group() {
  say '4. Small messages reach DEPOT through the group, directly or by etcd, and a large one by the channel'
  run 'for n in {1..10}; do echo small | qmgrd put HUB PARCELS; sleep 0.2; done'
  run 'head -c 100000 /dev/zero | qmgrd put HUB PARCELS --file'
  shows HUB 'DISPLAY GROUP WHERE(QMNAME EQ DEPOT)' 'DIRMSGS\(([0-9]+)\) ETCDMSGS\(([0-9]+)\) CHLMSGS\(1\)'
  [ $((BASH_REMATCH[1] + BASH_REMATCH[2])) = 10 ] || die 'demo: the group did not carry the 10 small messages'
  shows DEPOT 'DISPLAY QLOCAL(PARCELS) CURDEPTH' 'CURDEPTH\(11\)'
}

aggregation() {
  say '5. HUB asks four suppliers, and aggregates their replies when the last one has answered'
  mqsc HUB 'STOP FLOW(TAXI)'
  run "echo '<Booking><Id>1</Id></Booking>' | qmgrd put HUB BOOKING.IN"
  shows HUB 'DISPLAY AGGRSTATUS(BOOKING) TYPE(OPEN)' 'RECVD\(3\)'
  mqsc HUB 'START FLOW(TAXI)'
  run 'qmgrd get HUB BOOKING.DONE --count 1 --wait 60'
  for part in complete FLIGHT-1 HOTEL-1 CAR-1 TAXI-1; do
    [[ $output = *">$part<"* ]] || die "demo: the itinerary lacks $part:" "$output"
  done
  echo "$output"
}

echo 'Starting three queue managers: HUB and DEPOT form a queue-sharing group, and SHOP is a child of HUB.'
{ create_network; start_network; } >/dev/null
topic_tree
persistence
system_queue
intra_group
aggregation
printf '\nEvery result was right. make demo-console shows this network in the web console.\n'
