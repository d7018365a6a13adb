# The functions of the scripts in parts/, which run as root in the guest.
# shellcheck shell=bash
trap 'echo "${BASH_SOURCE[0]:-}:$LINENO: failed: $BASH_COMMAND" >&2' ERR
trap '[ $? = 0 ] || journalctl --no-pager -o cat -n 25 -u "qmgrd@*" >&2' EXIT
cd /src

# block PAGE TEXT prints the first code block of a guide that contains the text.
block() {
  awk -v text="$2" '/^```/ { if (open && index(body, text)) { printf "%s", body; found = 1; exit }; open = !open; body = ""; next }
    { body = body $0 "\n" } END { exit !found }' "/src/docs/$1"
}

# as_reader runs commands in a new login of a user who may use sudo. runmqsc gets one command to read.
as_reader() {
  setpriv --reuid reader --regid reader --init-groups env HOME=/home/reader USER=reader bash -eu -o pipefail -c "$1" <<<'DISPLAY QMGR QMNAME'
}

# follow PAGE TEXT runs a block as printed.
follow() {
  local commands
  commands=$(block "$1" "$2")
  as_reader "$commands" >/tmp/followed 2>&1 || { cat /tmp/followed; return 1; }
  echo "ran the block of $1 with: $2"
}

# prints PATTERN COMMAND...: the output matches, whatever the exit code.
prints() {
  local output
  output=$("${@:2}" 2>&1) || true
  grep -qE -- "$1" <<<"$output" || { echo "${*:2} did not print $1:"$'\n'"$output" >&2; return 1; }
}

# exits CODE COMMAND...
exits() {
  local code=0 output
  output=$("${@:2}" 2>&1) || code=$?
  [ $code = "$1" ] || { echo "${*:2} exited with $code, not $1:"$'\n'"$output" >&2; return 1; }
}

eventually() {
  local deadline=$((SECONDS + ${patience:-120})) output
  until output=$("$@" 2>&1); do
    [ $SECONDS -lt $deadline ] || { echo "$output" >&2; return 1; }
    sleep 1
  done
}

property() { systemctl show --value -p "$2" "qmgrd@$1"; }

# unit_is INSTANCE 'STATE RESULT RESTARTS'
unit_is() {
  local got
  got=$(systemctl show -p ActiveState,Result,NRestarts "qmgrd@$1" | awk -F= '{ v[$1] = $2 } END { print v["ActiveState"], v["Result"], v["NRestarts"] }')
  [ "$got" = "$2" ] || { echo "qmgrd@$1 is $got, not $2" >&2; return 1; }
}
ended='inactive success 0' running='active success 0'

status_is() { prints "$2" property "$1" StatusText; }

mqsc() { runmqsc "$1" <<<"$2" >/tmp/mqsc || { cat /tmp/mqsc; return 1; }; }

# drop_in INSTANCE adds standard input to the unit. An empty name means all instances.
drop_in() {
  mkdir -p "/etc/systemd/system/qmgrd@$1.service.d"
  cat >"/etc/systemd/system/qmgrd@$1.service.d/test.conf"
  systemctl daemon-reload
}

# shorten_timeouts makes a wait of $outlast seconds enough to provoke them.
shorten_timeouts() { drop_in '' <<<$'[Service]\nTimeoutStopSec=8\nWatchdogSec=8'; }
outlast=12

# connect QM QUEUE starts an application that stays connected until disconnect, or until the queue manager ends.
connect() {
  sleep infinity > >(exec qmgrd put "$1" "$2" >/dev/null 2>&1) 2>/dev/null &
  application=$!
  eventually prints 'OPPROCS\(1\)' sh -c "echo 'DISPLAY QSTATUS($2) OPPROCS' | runmqsc $1"
}
disconnect() { kill "$application"; }

# clear_host removes what the part before has left.
clear_host() {
  systemctl stop 'qmgrd@*.socket' 'qmgrd@*.service'
  systemctl reset-failed
  rm -rf /var/lib/qmgrd/* /etc/qmgrd /etc/systemd/system/qmgrd@* /etc/systemd/system/*.wants/qmgrd@*
  systemctl daemon-reload
}

packaged_host() {
  clear_host
  [ -e /usr/bin/qmgrd ] || dpkg -i dist/*.deb >/dev/null
}

# The stop table: a queue manager gets three kinds of message, and keeps those that docs/guarantees.md says.
fill() {
  echo persistent | qmgrd put "$1" HIGH --persistent
  echo high | qmgrd put "$1" HIGH --persistent=false
  echo normal | qmgrd put "$1" NORMAL --persistent=false
}

# survivors QM ROW WAY
survivors() {
  local got want
  want=$(awk -F ' *[|] *' -v row="$2" 'index($2, row) == 1 {
    if ($3 == "kept") print "persistent"; if ($4 == "kept") print "high"; if ($5 == "kept") print "normal" }' docs/guarantees.md | xargs)
  got=$({ qmgrd get "$1" HIGH; qmgrd get "$1" NORMAL; } | xargs)
  printf '%-16s %-10s kept: %s\n' "$3" "$1" "$got"
  [ -n "$want" ] && [ "$got" = "$want" ]
}

# new_key DIRECTORY NAME DAYS [OPTION...] makes a certificate for localhost.
new_key() {
  mkdir -p "$1"
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days "$3" -subj "/CN=$2" -addext subjectAltName=DNS:localhost \
    -keyout "$1/$2.key" -out "$1/$2.crt" "${@:4}" 2>/dev/null
}
