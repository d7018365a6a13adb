# Multi-instance and replicated queue managers. Each instance has a unit; a data directory stands for a host.
packaged_host
shorten_timeouts
# instance NAME DATA [OPTION]
instance() {
  install -d -o qmgrd -g qmgrd "/var/lib/qmgrd/$2"
  drop_in "$1" <<<$'[Service]\nExecStart=\nExecStart='"/usr/bin/qmgrd start QM1 --data /var/lib/qmgrd/$2 ${3:-}"
}
on() { export QMGRD_DATA=/var/lib/qmgrd/$1; }

# switch_over INSTANCE: endmqm -s waits for an application, and the unit then stays ended.
switch_over() {
  mqsc QM1 'DEFINE QLOCAL(HIGH) NPMCLASS(HIGH)'
  echo kept | qmgrd put QM1 HIGH --persistent=false
  connect QM1 HIGH
  endmqm -s QM1 >/dev/null
  eventually status_is "$1" '^Quiescing.*waiting for applications'
  sleep $outlast
  unit_is "$1" "$running"
  disconnect
  eventually unit_is "$1" "$ended"
}

on shared
for name in one two; do instance $name shared --standby; done
crtmqm QM1 >/dev/null
systemctl start qmgrd@one
systemctl start qmgrd@two
status_is two '^Running as standby$'
eventually status_is one '^Running as the active instance, with a standby on guest$'
switch_over one
eventually status_is two '^Running as the active instance, without a standby$'
prints '^kept$' qmgrd get QM1 HIGH
systemctl start qmgrd@one
endmqm -x QM1 >/dev/null
eventually unit_is one "$ended"
systemctl start qmgrd@one
endmqm -w QM1 >/dev/null
sleep 3 # RestartSec
for name in one two; do eventually unit_is $name "$ended"; done
strmqm -x QM1 >/dev/null
unit_is two "$running"
systemctl stop qmgrd@two

# The key is made by root, and copied without its owner.
cd "$(mktemp -d)"
eval "$(block availability.md 'mkdir -m 700 replication')" 2>/dev/null
for name in alpha beta gamma; do
  on $name
  instance $name $name
  crtmqm -lr $name QM1 >/dev/null
  mkdir -p "$QMGRD_DATA/QM1/ssl"
  cp -rp replication "$QMGRD_DATA/QM1/ssl"
  block availability.md NativeHALocalInstance | sed 's/a.example.com/127.0.0.1/; s/b.example.com/127.0.0.2/; s/c.example.com/127.0.0.3/' |
    sed '/127.0.0.2/s/9414/9415/; /127.0.0.3/s/9414/9416/' >>"$QMGRD_DATA/QM1/qm.ini"
done
exits 1 systemctl start qmgrd@alpha
systemctl stop qmgrd@alpha
eventually prints 'belongs to root .* run chown -R qmgrd /var/lib/qmgrd/alpha/QM1/ssl/replication' journalctl -p err -u qmgrd@alpha
systemctl reset-failed
chown -R qmgrd /var/lib/qmgrd/*/QM1/ssl
systemctl start qmgrd@{alpha,beta,gamma}

active() { for name in alpha beta gamma; do if status_is $name "^Running ROLE\(Active\).*QUORUM\($1/3\)" 2>/dev/null; then echo $name; fi; done | grep .; }
eventually active 3
first=$(active 3)
on "$first"
switch_over "$first"
eventually active 2
exits 94 strmqm QM1
unit_is "$first" "$running"
eventually status_is "$first" '^Replica ROLE\(Replica\).*QUORUM\(3/3\)'
endmqm -x QM1 >/dev/null
eventually unit_is "$first" "$ended"
eventually active 2
on "$(active 2)"
prints '^kept$' qmgrd get QM1 HIGH
