#!/usr/bin/env bash
# A C, a COBOL and a Python program pass messages through one queue. qmgrd and runmqsc must be in PATH, and MQM must name the
# directory that make libmqm wrote.
set -eu -o pipefail
cd "$(dirname "$0")"
. ../../e2e/mqi/bindings.sh
tmp=$(mktemp -d)
export QMGRD_DATA=$tmp/data LD_LIBRARY_PATH=$MQM/lib64
unset MQ_CONNECT_TYPE MQ_USER MQ_PASSWORD
trap 'qmgrd stop DEMO -i -w >/dev/null 2>&1 || true; rm -rf "$tmp"' EXIT

step() { printf '\n== %s\n' "$1"; }
# relay LANGUAGE COMMAND... runs a program, which must get the previous program's message.
relay() {
  "${@:2}" DEMO GREETINGS | grep -Fx "hello from $previous"
  previous=$1
}

step 'Start a queue manager without a listener, and put a first message'
qmgrd start DEMO --create --detach >/dev/null
runmqsc DEMO <<<'DEFINE QLOCAL(GREETINGS)' >/dev/null
previous='the shell'
qmgrd put DEMO GREETINGS <<<"hello from $previous"

step 'hello.c connects locally, puts its message and gets the one before it'
cc -o "$tmp/c" hello.c -I"$MQM/inc" -L"$MQM/lib64" -lmqm
relay C "$tmp/c"

step 'hello.cbl does the same in COBOL'
if command -v cobc >/dev/null; then
  cobc -x -A -std=gnu17 -fstatic-call -fbinary-byteorder=native -fnotrunc -o "$tmp/cobol" hello.cbl \
    -I"$MQM/inc/cobcpy64" -L"$MQM/lib64" -lmqmcb
  relay COBOL "$tmp/cobol"
else
  echo 'SKIPPED: GnuCOBOL is not installed'
fi

step "hello.py does the same with IBM's package ibmmq"
if have_python; then
  install_ibmmq
  relay Python "$ibmmq/bin/python" hello.py
else
  echo "SKIPPED: Python's module venv is not installed"
fi

step 'Restart the queue manager, and get the last message'
qmgrd stop DEMO -w >/dev/null
qmgrd start DEMO --detach >/dev/null
relay shell qmgrd get
