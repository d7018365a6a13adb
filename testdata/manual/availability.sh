#> openssl
for host in a b c; do
  on $host
  mkdir "$QMGRD_DATA/QM1/ssl"
  cp -rp replication "$QMGRD_DATA/QM1/ssl/"
  listing ReplicationAddress >>"$QMGRD_DATA/QM1/qm.ini"
  printf 'NativeHALocalInstance:\n HeartbeatTimeout=3000\n' >>"$QMGRD_DATA/QM1/qm.ini" # for a busy machine
  strmqm QM1 || [ $? = 94 ]
done
in_sync() { [ "$(dspmq -o nativeha -x -m QM1 | grep -cE 'QUORUM\(3/3\)|CONNACTV\(yes\) INSYNC\(yes\) .*CONNINST\(yes\)')" = 4 ]; }
a$ eventually in_sync
#> dspmq -o nativeha
# A copy of a stopped instance's store stands in for the one that a rebuild has moved.
c$ qmgrd stop QM1 -i -w
cd c/data
mkdir QM1/damaged
cp -a QM1/{log,meta,state.db} QM1/damaged/
#> standalone
cd "$TMPDIR"
prints '^QMNAME\(QM1\) +STATUS\(Ended' env QMGRD_DATA=rescue dspmq
shared$ crtmqm QM1
#> strmqm -x
shared$ prints 'MODE\(Standby\)' dspmq -x
