#> availability.md openssl
start_instances
# settled waits until all are in sync, and binds the prompts "active" and "replica" to hosts.
on() {
  local host=${1:-}
  case $host in active | replica) host=${!host} ;; esac
  export QMGRD_DATA=$TMPDIR/${host:+$host/}data
}
find_active() {
  local host found=
  for host in a b c; do
    on $host
    in_sync || return
    if chkmqready QM1 2>/dev/null; then found=$host; fi
  done
  [ -n "$found" ] && echo $found >active-host
}
settled() {
  eventually find_active
  active=$(<active-host) replica=a
  if [ $active = a ]; then replica=b; fi
}
settled
active$ runmqsc QM1 <<<'DEFINE QLOCAL(KEPT)'
active$ qmgrd put QM1 KEPT --persistent <<<kept
#> qmgrd backup
c$ qmgrd stop QM1 -i -w
rm -r c/data
#> crtmqm -lr gamma
c$ configure_instance
#> qmgrd start
settled
c$ qmgrd stop QM1 -i -w
#> mark-restored
settled
#> --standby
settled
#> endmqm -s
settled
b$ qmgrd stop QM1 -i -w
c$ qmgrd stop QM1 -i -w
#> standalone
a$ qmgrd start QM1 --detach
a$ prints '^kept$' qmgrd get QM1 KEPT
a$ qmgrd stop QM1 -i -w
# A copy of a stopped instance's store stands in for the one that a rebuild has moved.
cd c/data
mkdir -p QM1/damaged
cp -a QM1/{log,meta,state.db} QM1/damaged/
#> standalone
cd "$TMPDIR"
prints '^QMNAME\(QM1\) +STATUS\(Ended' env QMGRD_DATA=rescue dspmq
