#!/usr/bin/env bash
# linked.sh OLD NEW: the qmgrd program NEW must find a queue manager that OLD has created on another volume, and open its key database.
# It runs in an empty directory.
set -euxo pipefail
old=$1 new=$2
export QMGRD_DATA=$PWD/d
"$old" links old
"$new" links new
mkdir -m 0755 volume
old/crtmqm -md "$PWD/volume" QM1
[ -L d/QM1 ]

mkdir -p volume/QM1/ssl
keys=(-db volume/QM1/ssl/key.kdb)
old/runmqakm -keydb -create "${keys[@]}" -pw secret -stash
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
"$old" stop QM1 -w

contents new | cmp - stored
new/runmqakm -cert -export "${keys[@]}" -stashed -label server -target server.p12 -target_pw other # this decrypts the private key
new/dspmqinf QM1 | grep -F "$PWD/volume"
"$new" start QM1 --detach
"$new" get QM1 Q | cmp - messages
"$new" stop QM1 -w
"$new" check QM1
