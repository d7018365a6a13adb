#> openssl
configure() {
  mkdir "$QMGRD_DATA/QM1/ssl"
  cp -rp replication "$QMGRD_DATA/QM1/ssl/"
  listing "GroupRole=$1" >>"$QMGRD_DATA/QM1/qm.ini"
}
copied() { chkmqready QM1 && prints 'BACKLOG\(0\) INSYNC\(yes\)' dspmq -g; }
east$ configure Live
west$ configure Recovery
#> qmgrd start
east$ eventually copied
east$ runmqsc QM1 <<<'DEFINE QLOCAL(ORDERS) DEFPSIST(YES)'
east$ eventually copied
mkdir rehearsal
ln -s ../drill rehearsal/data # so that a failed test stops it
#> qmgrd delete
east$ qmgrd stop QM1 -i -w
west$ qmgrd put QM1 ORDERS <<<$'one\ntwo'
west$ qmgrd stop QM1 -p -w
east$ qmgrd start QM1 --detach
east$ eventually chkmqready QM1
#> recovery failover
west$ qmgrd start QM1 --detach
partitioned() { prints 'Recovery group leader' dspmq && prints 'GRSTATUS\(Partitioned\)' dspmq -g; }
west$ eventually partitioned
#> dmpmqmsg
east$ displays QM1 'DISPLAY QLOCAL(ORDERS) CURDEPTH' 'CURDEPTH\(2\)'
