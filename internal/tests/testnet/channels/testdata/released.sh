#!/bin/sh
# Writes released.zip: a queue manager of the first release (94ded9e) with messages waiting on a transmission queue.
# Usage: released.sh DIR, where DIR holds qmgrd and runmqsc of that release.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
PATH=$1:$PATH
QMGRD_DATA=$(mktemp -d)
export QMGRD_DATA
trap 'rm -r "$QMGRD_DATA"' EXIT
qmgrd start A --create --detach
runmqsc A <<END
DEFINE QLOCAL(B) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL(A.B) CHLTYPE(SDR) XMITQ(B) CONNAME('set by the test') SHORTTMR(0) SHORTRTY(999999)
DEFINE QREMOTE(R) RNAME(Q) RQMNAME(B) DEFPSIST(YES)
DELETE QLOCAL(SYSTEM.CHANNEL.INITQ)
DELETE QLOCAL(SYSTEM.CHANNEL.SYNCQ)
DELETE CHANNEL(SYSTEM.AUTO.RECEIVER)
END
seq 0 119 | qmgrd put A R
qmgrd stop A -w
cd "$QMGRD_DATA"
rm -rf A/errors/* A/*.log
python3 -m zipfile -c "$here/released.zip" A
