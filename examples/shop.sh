# The network of make demo and make demo-console, in a temporary directory and on loopback. To be sourced.
# BIN is the directory of the programs.
#
#   SHOP ── hierarchy, over channels ── HUB ── queue-sharing group, and a channel for large messages ── DEPOT
#
# shellcheck shell=bash
examples=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=examples/network.sh
. "$examples/network.sh"
work=$(mktemp -d)
export QMGRD_DATA="$work/data" PATH="${BIN:?}:$PATH"
unset QMGRD_QM MQ_QMGR_NAME MQ_DEV

# HUB stops last, because DEPOT needs its etcd node to leave the group.
clean_up() {
  trap '' INT TERM HUP
  managers=(SHOP DEPOT HUB)
  stop_managers
  rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' INT

# create_network creates the queue managers. The long lease keeps a member in its group on a busy machine.
create_network() {
  qmgrd create SHOP
  qmgrd create HUB --qsg DEMO --group-lease 60
  qmgrd create DEPOT --qsg DEMO --group-lease 60
}

# start_network [OPTION ...] starts and connects the queue managers. The options are for HUB.
start_network() {
  start_manager HUB --mqsc "$examples/aggregation/booking.mqsc" --mqsc "$examples/aggregation/suppliers.mqsc" "$@"
  await HUB 'DISPLAY GROUP' 'STATUS(ACTIVE)'
  start_manager DEPOT
  await DEPOT 'DISPLAY GROUP WHERE(QMNAME EQ DEPOT)' 'STATUS(ACTIVE)'
  await HUB 'DISPLAY GROUP WHERE(QMNAME EQ DEPOT)' 'STATUS(ACTIVE)'
  mqsc HUB 'DEFINE CFSTRUCT(APP) RECOVER(YES)'
  mqsc HUB 'DEFINE QLOCAL(SYSTEM.QSG.TRANSMIT.QUEUE) QSGDISP(SHARED) CFSTRUCT(APP) USAGE(XMITQ) MAXMSGL(64512)'
  mqsc HUB 'ALTER QMGR IGQ(ENABLED) CMDSCOPE(*)'
  mqsc DEPOT 'DEFINE QLOCAL(PARCELS)'
  mqsc HUB 'DEFINE QREMOTE(PARCELS) RNAME(PARCELS) RQMNAME(DEPOT) DEFPSIST(YES)'
  channel HUB DEPOT

  start_manager SHOP
  join_parent SHOP HUB
  mqsc SHOP 'DEFINE QLOCAL(PRICES)'
  mqsc SHOP "DEFINE SUB(PRICES) TOPICSTR('prices/#') DEST(PRICES)"
  await HUB 'DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR' 'TOPICSTR(prices/#)'
  mqsc SHOP 'DEFINE QLOCAL(QUOTES) NPMCLASS(HIGH)'
}
