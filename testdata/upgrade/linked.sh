#!/usr/bin/env bash
# linked.sh OLD NEW stopped|killed [suffix]: the qmgrd program NEW must find a queue manager that OLD has created on another volume, and
# open its key database. With suffix, OLD adds the name key.kdb to a database that is called key. It runs in an empty directory.
set -euxo pipefail
old=$1 new=$2 how=$3 suffix=${4:-}
export QMGRD_DATA=$PWD/d
"$old" links old
"$new" links new
mkdir -m 0755 volume
old/crtmqm -md "$PWD/volume" QM1
[ -L d/QM1 ]

mkdir -p volume/QM1/ssl
keys=(-db volume/QM1/ssl/key.kdb)
if [ "$suffix" ]; then created=volume/QM1/ssl/key; else created=volume/QM1/ssl/key.kdb; fi
old/runmqakm -keydb -create -db $created -pw secret -stash
old/runmqakm -cert -create "${keys[@]}" -stashed -label server -dn CN=QM1 -sig_alg SHA256WithECDSA -default_cert yes
old/runmqakm -certreq -create "${keys[@]}" -stashed -label next -dn CN=next -file next.csr -sigalg SHA256WithECDSA
contents() {
  "$1/runmqakm" -cert -list all "${keys[@]}" -pw secret
  "$1/runmqakm" -cert -details "${keys[@]}" -stashed -label server
  "$1/runmqakm" -certreq -list "${keys[@]}" -stashed
}
contents old >stored

echo 'DEFINE QLOCAL(Q) DEFPSIST(YES)' >define.mqsc
"$old" start QM1 --detach --mqsc define.mqsc
seq 100 | tee messages | "$old" put QM1 Q
if [ "$how" = killed ]; then
  kill -9 "$("$old" status QM1 --json | sed -n 's/.*"pid": *\([0-9]*\).*/\1/p')"
  until old/dspmq -m QM1 | grep -F 'Ended unexpectedly'; do sleep 0.1; done
else
  "$old" stop QM1 -w
fi

contents new | cmp - stored
new/runmqakm -cert -export "${keys[@]}" -stashed -label server -target server.p12 -target_pw other # this decrypts the private key
new/runmqakm -cert -create "${keys[@]}" -stashed -label added -dn CN=added -sig_alg SHA256WithECDSA
cmp $created volume/QM1/ssl/key.kdb
new/runmqakm -cert -list -db $created -stashed | grep -w added
new/dspmqinf QM1 | grep -F "$PWD/volume"
"$new" start QM1 --detach
"$new" get QM1 Q | cmp - messages
"$new" stop QM1 -w
"$new" check QM1
