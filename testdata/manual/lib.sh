# What every guide assumes, and the functions of the drivers in this directory. See docs/internals/testing.md.
# shellcheck shell=bash
system_path=$PATH
"$BUILT/qmgrd" links "$TMPDIR/commands" >/dev/null
PATH=$BUILT:$TMPDIR/commands:$PATH
export no_proxy=localhost,127.0.0.1,${no_proxy:-${NO_PROXY:-}} # curl would send even these to a proxy

# on [HOST]: an example host is a data directory.
on() { export QMGRD_DATA=$TMPDIR/${1:+$1/}data; }
on

# Between these two, a command may exit with the code, and one must.
expect_exit() {
  expected=$1 seen=
  set +e
  trap 'seen=$?; [ $seen = $expected ] || exit $seen' ERR
}
exit_was_seen() {
  trap - ERR
  set -e
  [ -n "$seen" ] || { echo "no command exited with $expected"; exit 1; }
}

# requires VARIABLE COMMAND...: skips the guide if the command fails, unless the variable is 1.
requires() {
  "${@:2}" >/dev/null 2>&1 && return
  [ "${!1:-}" != 1 ] || { echo "$1=1, but this fails: ${*:2}"; exit 1; }
  echo "SKIPPED, because this fails: ${*:2}"
  exit 177
}

requires_proton() {
  for python in python3 /usr/bin/python3; do
    if "$python" -c 'import proton' 2>/dev/null; then break; fi
  done
  requires REQUIRE_AMQP_CLIENTS "$python" -c 'import proton'
  python3() { command "$python" "$@"; }
}

# requires_jars provides the directory lib, which e2e/package fills.
requires_jars() {
  ln -s "$REPOSITORY/e2e/java/amqp/target/lib" lib
  requires REQUIRE_JAVA ls lib/
  export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Duser.language=en'
}

copy_examples() {
  mkdir -p examples
  for name; do cp -r "$REPOSITORY/examples/$name" examples/; done
}

# listing TEXT prints the page's listing that contains the text.
listing() { cat "$(grep -lF -- "$1" "$TMPDIR"/listings/*)"; }

# start QM [OPTION...]
start() { qmgrd start "$@" --create --detach; }
restart() {
  qmgrd stop QM1 -i -w
  qmgrd start QM1 --detach
}

# prints PATTERN COMMAND...: the output matches, whatever the exit code.
prints() {
  local output
  output=$("${@:2}" 2>&1) || true
  grep -E -- "$1" <<<"$output" || { echo "${*:2} did not print $1:"$'\n'"$output"; return 1; }
}

# displays QM COMMAND PATTERN
displays() { prints "$3" runmqsc "$1" <<<"$2"; }

eventually() {
  local deadline=$((SECONDS + 120)) output
  until output=$("$@" 2>&1); do
    [ $SECONDS -lt $deadline ] || { echo "$output"; return 1; }
    sleep 0.3
  done
}

# refused [OPTION...]: a client without credentials gets 2035.
refused() {
  [ "${1-}" = --channel ] || set -- --channel APP.SVRCONN "$@"
  prints 2035 qmgrd put QM1 ORDERS --connect localhost:1414 "$@" <<<hi
}

# answers STATUS PATH [CURL OPTION...]
answers() { prints "^$1\$" curl -sS --cacert data/QM1/https/tls.crt -o /dev/null -w '%{http_code}' "${@:3}" "https://localhost:9443$2"; }

admits_only_admin() {
  answers 200 /qmgrd/queues -u admin:passw0rd
  answers 401 /qmgrd/queues
}

# These three do what the prose of availability.md asks for, on the hosts a, b and c.
configure_instance() {
  mkdir "$QMGRD_DATA/QM1/ssl"
  cp -rp replication "$QMGRD_DATA/QM1/ssl/"
  listing ReplicationAddress >>"$QMGRD_DATA/QM1/qm.ini"
  printf 'NativeHALocalInstance:\n HeartbeatTimeout=3000\n' >>"$QMGRD_DATA/QM1/qm.ini" # for a busy machine
}
start_instances() {
  local host
  for host in a b c; do
    on $host
    configure_instance
    strmqm QM1 || [ $? = 94 ]
  done
}
in_sync() { [ "$(dspmq -o nativeha -x -m QM1 | grep -cE 'QUORUM\(3/3\)|CONNACTV\(yes\) INSYNC\(yes\) .*CONNINST\(yes\)')" = 4 ]; }
