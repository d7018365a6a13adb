# Every way to stop. CONNECTED has an application, and ALONE has none.
packaged_host
shorten_timeouts
systemctl -q enable --now qmgrd@ALONE qmgrd@CONNECTED
for qm in ALONE CONNECTED; do mqsc $qm $'DEFINE QLOCAL(HIGH) NPMCLASS(HIGH)\nDEFINE QLOCAL(NORMAL)'; done

# quiescing: the unit waits for the application for longer than any of its timeouts.
quiescing() {
  eventually status_is CONNECTED '^Quiescing; waiting for applications to disconnect: "qmgrd"'
  sleep $outlast
  unit_is CONNECTED "$running"
}

# stop_by WAY ROW FUNCTION
stop_by() {
  for qm in ALONE CONNECTED; do fill $qm; done
  connect CONNECTED NORMAL
  for qm in ALONE CONNECTED; do "$3" $qm; done
  if [ "$1" = 'kill -9' ]; then
    for qm in ALONE CONNECTED; do eventually unit_is $qm 'active success 1'; done
  else
    for qm in ALONE CONNECTED; do eventually unit_is $qm "$ended"; done
    sleep 3 # RestartSec
    for qm in ALONE CONNECTED; do unit_is $qm "$ended"; done
    systemctl start qmgrd@ALONE qmgrd@CONNECTED
  fi
  disconnect 2>/dev/null || true
  for qm in ALONE CONNECTED; do survivors $qm "$2" "$1"; done
}

plain() {
  endmqm "$1" >/dev/null
  if [ "$1" = CONNECTED ]; then
    quiescing
    disconnect
  fi
}
waiting() {
  endmqm -w "$1" >/tmp/endmqm 2>&1 &
  local command=$!
  if [ "$1" = CONNECTED ]; then
    quiescing
    grep -q 'waiting for applications' /tmp/endmqm
    disconnect
  fi
  wait $command
}
timed() { endmqm -t $outlast "$1" >/dev/null 2>&1; }
immediate() { endmqm -i "$1" >/dev/null; }
preemptive() { endmqm -p "$1" >/dev/null; }
by_systemctl() { systemctl stop "qmgrd@$1"; }
plain_then_systemctl() {
  endmqm "$1" >/dev/null
  by_systemctl "$1"
}
killed() { kill -9 "$(property "$1" MainPID)"; }

stop_by endmqm Quiesced plain
stop_by 'endmqm -w' Quiesced waiting
stop_by 'endmqm -t' Immediate timed
stop_by 'endmqm -i' Immediate immediate
stop_by 'endmqm -p' Preemptive preemptive
stop_by 'systemctl stop' Immediate by_systemctl
stop_by 'endmqm, stop' Immediate plain_then_systemctl
stop_by 'kill -9' '`kill -9`' killed

for qm in ALONE CONNECTED; do fill $qm; done
connect CONNECTED NORMAL
