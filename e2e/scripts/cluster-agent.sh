#!/bin/bash
# As root, in a process namespace of its own: treats queue managers as a cluster agent does, which knows them by the process amqzxma0.
set -euxo pipefail
[ "$0" = /opt/test/cluster-agent.sh ] # only there, because it kills processes by their names
eventually() {
  for _ in $(seq 600); do "$@" && return || sleep 0.1; done
  false
}
controller() { pgrep -u mqm -xf "amqzxma0 -m $1" | grep -Fx -f <(pgrep -x amqzxma0); }
gone() { ! controller "$1"; }
pid_in() { sed -n 's/.*"pid": *\([1-9][0-9]*\).*/\1/p'; }
pid() { qmgrd status "$1" --json | pid_in; }
shows() { [[ $(dspmq -n -m "$1") = *"STATUS($2)"* ]]; }
dead() { ! grep -qsP '^State:\t[^Z]' "/proc/$1/status"; }

crtmqm AGENT
strmqm AGENT
[ "$(pgrep -x qmgrd)" = "$(pid AGENT)" ]
pidof qmgrd | grep -w "$(pid AGENT)"
first=$(controller AGENT)
[ "$(readlink "/proc/$first/cwd")" = / ]
kill -HUP "$first"
if qmgrd start AGENT; then false; fi
[ "$(controller AGENT)" = "$first" ]
runmqsc AGENT <<<'DEFINE QLOCAL(HIGH) NPMCLASS(HIGH)'
for stop in 'endmqm -i' 'endmqm -p' 'endmqm -w'; do
  controller AGENT
  $stop AGENT
  eventually gone AGENT
  strmqm AGENT
done

# Either process takes the other with it, even a frozen one.
for victim in controller pid; do
  both=("$(pid AGENT)" "$(controller AGENT)")
  killed=$($victim AGENT)
  kill -STOP "${both[@]}"
  controller AGENT
  kill -9 "$killed"
  for process in "${both[@]}"; do eventually dead "$process"; done
  eventually shows AGENT 'ENDED UNEXPECTEDLY'
  strmqm AGENT
done

# SIGTERM stops it in order, also when both processes get it.
kill "$(controller AGENT)"
eventually gone AGENT
shows AGENT 'ENDED IMMEDIATELY'
strmqm AGENT
qmgrd put AGENT HIGH <<<saved
kill "$(controller AGENT)" "$(pid AGENT)"
eventually gone AGENT
shows AGENT 'ENDED IMMEDIATELY'
strmqm AGENT
[ "$(qmgrd get AGENT HIGH)" = saved ]

# The process stays while the queue manager waits for the program of a service.
runmqsc AGENT <<<"DEFINE SERVICE(S) SERVTYPE(SERVER) CONTROL(QMGR) STARTCMD('/bin/sleep') STARTARG('600') STOPCMD('/bin/true')
START SERVICE(S)"
endmqm -i AGENT &
eventually test ! -e /var/mqm/qmgrs/AGENT/admin.sock
controller AGENT
shows AGENT 'ENDING IMMEDIATELY'
pkill -xf '/bin/sleep 600'
wait $!
eventually gone AGENT
strmqm -ns AGENT
runmqsc AGENT <<<'DELETE SERVICE(S)'
endmqm -i AGENT
eventually gone AGENT

# A standby has its own, which it keeps when it takes over.
strmqm -x AGENT
active=$(controller AGENT)
strmqm -x AGENT || [ $? = 30 ]
standby=$(controller AGENT | grep -vx "$active")
kill -9 "$active"
eventually runmqsc AGENT <<<'PING QMGR'
[ "$(controller AGENT)" = "$standby" ]
endmqm -i AGENT
eventually gone AGENT

# The first process of a container ends with it too.
unshare --pid --fork --mount-proc qmgrd start AGENT &
eventually shows AGENT RUNNING
kill -9 "$(controller AGENT)"
wait $! || [ $? = 137 ]
shows AGENT 'ENDED UNEXPECTEDLY'

# A container that outlives its queue manager has the process only while that runs.
QMGRD_DEV_OUTLIVE_ENDMQM=true MQ_DEV=false qmgrd start AGENT --dev --listen 127.0.0.1:1417 &
eventually test -S /var/mqm/qmgrs/AGENT/start.sock
for stop in -i -p; do
  controller AGENT
  endmqm $stop AGENT
  eventually gone AGENT
  strmqm AGENT
  [ "$(pid AGENT)" = $! ]
done
kill $!
wait $!
gone AGENT
dltmqm AGENT

# A replica keeps its own when it loses the active role, and so runs its program again.
on() { unshare --mount sh -ec 'mount --bind "/var/replica$0" /var/mqm; "$@"' "$@"; }
has_role() { [[ $(on "$1" dspmq -n -m REPL) = *"STATUS($2)"* ]]; }
find_active() { for active; do has_role "$active" RUNNING && return; done; }
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=REPL -keyout ha.key -out ha.crt
for i in 1 2 3; do
  mkdir /var/replica$i
  on $i crtmqdir -f -a
  on $i crtmqm -lr r$i REPL
  home=/var/replica$i/qmgrs/REPL
  install -d -o mqm -m 700 $home/ssl/replication
  install -o mqm -m 600 ha.{key,crt} $home/ssl/replication
  printf 'NativeHALocalInstance:\n KeyRepository=ssl/replication\n LocalAddress=127.0.0.1(941%s)\n' $i >>$home/qm.ini
  printf 'NativeHAInstance:\n Name=r%s\n ReplicationAddress=127.0.0.1(941%s)\n' 1 1 2 2 3 3 >>$home/qm.ini
  on $i strmqm REPL || [ $? = 94 ]
done
eventually find_active 1 2 3
frozen=$(on $active qmgrd status REPL --json | pid_in)
frozen_instance=$active
kept=$(pgrep -P "$frozen" -x amqzxma0)
kill -STOP "$frozen"
eventually find_active $(seq 3 | grep -vx $active)
kill -CONT "$frozen"
eventually grep -qa QMGRD_RESTARTED "/proc/$frozen/environ"
eventually has_role $frozen_instance REPLICA
[ "$(pgrep -P "$frozen" -x amqzxma0)" = "$kept" ]
kill -9 "$kept"
eventually dead "$frozen"
kill $(controller REPL)
eventually gone REPL

# Other data directories have none.
qmgrd start OTHER --create --detach --data /var/other
if pgrep -f "amqzxma0 -m OTHER"; then false; fi
qmgrd stop OTHER -w --data /var/other
