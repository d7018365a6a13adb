# A multi-instance queue manager on NFSv4.1. The guest is the file server. Hosts a and b are network and UTS namespaces, so each has
# an NFS client of its own. Their applications connect over loopback, and still reach an instance that has lost the file server.
t=$(mktemp -d -p /run)
shared=/srv/nfs/QM1 # as the server sees it
server_lease=10 heartbeat=2
declare -A subnet=([a]=10.1.1 [b]=10.1.2) pid
client=(--connect 127.0.0.1:1414 --channel APP)
trap '[ $? = 0 ] || tail -n 5 "$t"/*.log $shared/errors/qmgrd.{out,log} >&2' EXIT
for name in qmgrd crtmqm strmqm endmqm dspmq; do ln -s /src/bin/qmgrd "$t/$name"; done
PATH=$t:/src/bin:$PATH

# at HOST COMMAND...
at() { QMGRD_DATA=/mnt/$1 nsenter --net="/run/netns/$1" --uts="$t/uts-$1" "${@:2}"; }
# nap is sleep without a new process, which is expensive under emulation.
mkfifo "$t/silent"
nap() { read -rt "$1" _ <>"$t/silent" || true; }
link() { ip link set "to-$1" "$2"; }
since_cut() { awk -v us=$(($1 - cut)) 'BEGIN { printf "%.1f s", us / 1e6 }'; }
recorded() { local record; read -r record <"$shared/$1.json" || true; [[ $record = *"\"host\":\"$2\""* ]]; }
has_ended() { [ ! -e "/proc/${pid[$1]}" ]; }

start_server() {
  mkdir -p /srv/nfs /etc/nfs.conf.d
  printf '[nfsd]\nlease-time=%d\ngrace-time=10\nvers3=n\n' $server_lease >/etc/nfs.conf.d/test.conf
  echo '/srv/nfs 10.1.0.0/16(rw,sync,fsid=0,no_root_squash,no_subtree_check)' >/etc/exports
  systemctl start nfs-server
  prints "^$server_lease\$" cat /proc/fs/nfsd/nfsv4leasetime
}

add_host() {
  ip netns add "$1"
  touch "$t/uts-$1"
  unshare --uts="$t/uts-$1" hostname "$1"
  ip link add "to-$1" type veth peer name eth0 netns "$1"
  ip address add "${subnet[$1]}.1/24" dev "to-$1"
  link "$1" up
  ip -n "$1" -batch - <<<"address add ${subnet[$1]}.2/24 dev eth0"$'\nlink set eth0 up\nlink set lo up'
  mkdir -p "/mnt/$1"
  at "$1" mount -t nfs -o vers=4.1,hard,nosharecache "${subnet[$1]}.1:/" "/mnt/$1"
}

# start_instance HOST active|standby. On a it runs in the foreground. On b it is detached, so its log is on the file server too.
start_instance() {
  if [ "$1" = a ]; then
    { at a qmgrd start QM1 --standby || exit; } >>"$t/a.log" 2>&1 &
    foreground=$!
  else
    exits 30 at b strmqm -x QM1
  fi
  eventually recorded "$2" "$1"
  pid[$1]=$(sed 's/.*"pid":\([0-9]*\).*/\1/' "$shared/$2.json")
}

listens() { [ -n "$(ss -N "$1" -Hltn 'sport = 1414')" ]; }
has_standby() { prints "INSTANCE\($2\) MODE\(Standby\)" at "$1" dspmq -x; }
lacks_standby() { prints "INSTANCE\($1\) MODE\(Active\)" at "$1" dspmq -x && ! has_standby "$1" "$2"; }

# With segments of 1 MiB, these bodies get files of their own, whose names the successor uses again.
large_line() { printf '%s %300000s\n' "$1" x; }

# keep_putting HOST QUEUE PERSISTENT puts until $t/stop exists, and connects again whenever it can. It records each acknowledgement.
keep_putting() {
  local n=0 line to from
  trap '' PIPE
  trap - ERR
  set +e
  until [ -e "$t/stop" ]; do
    listens "$1" || { nap 2; continue; }
    coproc at "$1" qmgrd put QM1 "$2" --persistent="$3" --json "${client[@]}"
    exec {to}>&"${COPROC[1]}" {from}<&"${COPROC[0]}"
    until [ -e "$t/stop" ]; do
      line=echo
      if [ -e "$t/large-$2" ]; then line=large_line; fi
      $line "$round/$((++n))" >&$to && read -r _ <&$from || break
      echo "$round/$n ${EPOCHREALTIME/./}" >>"$t/acknowledged-$2"
      nap 0.3
    done
    exec {to}>&- {from}<&-
    nap 0.5
  done
}
is_putting() { [ "$(grep -c "^$round/" "$t/acknowledged-$1")" -ge 5 ]; }
last_acknowledged() { tail -n 1 "$t/acknowledged-$1" | cut -d ' ' -f 2; }

# check_messages HOST: each acknowledged persistent message is there, and no message is there twice.
check_messages() {
  at "$1" qmgrd browse QM1 PERSISTENT "${client[@]}" | cut -d ' ' -f 1 | sort >"$t/found"
  cut -d ' ' -f 1 "$t/acknowledged-PERSISTENT" "$t/put-by-successors" | sort | comm -23 - "$t/found" | sed 's/^/lost: /' >"$t/wrong"
  uniq -d "$t/found" | sed 's/^/doubled: /' >>"$t/wrong"
  cat "$t/wrong"
  [ ! -s "$t/wrong" ]
}

# outage OLD NEW
outage() {
  local old=$1 new=$2 persistent nonpersistent takeover before tries code=0
  start_instance "$new" standby
  rm -f "$t"/{stop,large-*}
  keep_putting "$old" PERSISTENT true >>"$t/put.log" 2>&1 &
  persistent=$!
  keep_putting "$old" NONPERSISTENT false >>"$t/put.log" 2>&1 &
  nonpersistent=$!
  eventually is_putting PERSISTENT
  eventually is_putting NONPERSISTENT

  # In odd rounds, the store is idle at the cut, and its first call that hangs creates a file. In even rounds that is a write.
  if ((round % 2)); then
    kill -STOP $persistent
    sleep 1
    touch "$t/large-PERSISTENT"
  fi
  link "$old" down
  cut=${EPOCHREALTIME/./}
  kill -CONT $persistent

  takeover=$cut # the last time at which the new instance had not yet recorded itself
  for ((tries = 0; tries < 1200; tries++)); do
    before=${EPOCHREALTIME/./}
    if recorded active "$new"; then break; fi
    takeover=$before
    nap 0.1
  done
  recorded active "$new"
  exits 1 listens "$old"
  [ -z "$(ss -N "$old" -Htn state established 'sport = 1414')" ]
  eventually listens "$new"
  { large_line "$round/new-1"; echo "$round/new-2"; } | at "$new" qmgrd put QM1 PERSISTENT --persistent "${client[@]}"
  printf "$round/new-%d\n" 1 2 >>"$t/put-by-successors"

  # Whatever the old host had queued for the server arrives now.
  cp $shared/errors/AMQERR01.LOG "$t/errors"
  link "$old" up
  timeout 300 touch "/mnt/$old/reachable"
  eventually has_ended "$old"
  timeout 300 sync -f "/mnt/$old" 2>/dev/null || [ $? = 1 ] # the server refuses the writes under the lost locks
  if [ "$old" = a ]; then
    wait "$foreground" || code=$?
    [ $code = 10 ]
  fi
  touch "$t/stop"
  wait $persistent $nonpersistent
  echo "outage $round, of $old: last acknowledgement after $(since_cut "$(last_acknowledged NONPERSISTENT)"), takeover after $(since_cut "$takeover")"
  [ "$(last_acknowledged PERSISTENT)" -lt "$takeover" ]
  [ "$(last_acknowledged NONPERSISTENT)" -lt "$takeover" ]

  at "$new" runmqsc QM1 <<<'DISPLAY QMSTATUS' >"$t/runmqsc.log"
  test -S $shared.sock
  grep -qx "host $new" $shared/services.pids
  cmp -n "$(stat -c %s "$t/errors")" "$t/errors" $shared/errors/AMQERR01.LOG
  prints "^$round\$" at "$new" sh -c "echo $round | qmgrd put QM1 PROBE ${client[*]} && qmgrd get QM1 PROBE"
  check_messages "$new"
}

start_server
add_host a
add_host b
[ "$(ls /proc/fs/nfsd/clients | wc -l)" = 2 ]
at a crtmqm QM1 >/dev/null
printf 'Log:\n  SegmentSize=1M\nTuningParameters:\n  FileLockHeartBeatLen=%d\n' $heartbeat >>/mnt/a/QM1/qm.ini
start_instance a active
eventually grep -q 'is ready for clients' "$t/a.log"
at a runmqsc QM1 >"$t/runmqsc.log" <<'END'
ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)
DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('root')
DEFINE QLOCAL(PERSISTENT)
DEFINE QLOCAL(NONPERSISTENT)
DEFINE QLOCAL(PROBE)
DEFINE LISTENER(TCP) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(1414) CONTROL(QMGR)
START LISTENER(TCP)
DEFINE SERVICE(IDLE) SERVTYPE(SERVER) CONTROL(QMGR) STARTCMD('/bin/sleep') STARTARG('infinity')
START SERVICE(IDLE)
END
for round in 1 2 3 4 5; do
  if ((round % 2)); then outage a b; else outage b a; fi
done

# A standby whose lock has expired is the standby again when its link returns. After the switchover it reads what the server has.
start_instance a standby
link a down
eventually lacks_standby b a
link a up
eventually has_standby b a
at b endmqm -s -w QM1 >/dev/null
eventually listens a
check_messages a
at a endmqm -w QM1 >/dev/null
wait "$foreground"
[ "$(grep -c ^AMQ8004I $shared/errors/AMQERR01.LOG)" = 2 ] # both hosts can write to files in which their writes were once refused
qmgrd check QM1 --data /srv/nfs
echo "$(cat "$t"/{acknowledged-PERSISTENT,put-by-successors} | wc -l) acknowledged persistent messages were found once"
umount /mnt/{a,b} "$t"/uts-{a,b}
for host in a b; do ip netns delete $host; done
systemctl stop nfs-server

# On a local disk, a stall of twice the time limit ends nothing.
export QMGRD_DATA=/srv/nfs
strmqm -x QM1 >/dev/null
fsfreeze --freeze /
echo stalled | qmgrd put QM1 PROBE --persistent &
sleep $((4 * heartbeat))
fsfreeze --unfreeze /
wait $!
prints '^stalled$' qmgrd get QM1 PROBE
endmqm -w QM1 >/dev/null
