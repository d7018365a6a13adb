requires_jars
copy_examples bridge
old=old.example:1414 new=new.example:1414
start OLD --listen $old
start NEW --listen $new
echo passw0rd | tee source.password >target.password
for qm in OLD NEW; do
  qmgrd user add $qm bridge <source.password
  runmqsc $qm <<<'DEFINE QLOCAL(ORDERS); DEFINE CHANNEL(BRIDGE.SVRCONN) CHLTYPE(SVRCONN); REFRESH SECURITY'
done
sed "s/host=.*/host=127.0.0.1/; s/^source.port=.*/source.port=${old#*:}/; s/^target.port=.*/target.port=${new#*:}/" \
  examples/bridge/bridge.properties >bridge.properties
qmgrd put OLD ORDERS --persistent <<<hello
#> Bridge.java
prints '^hello$' qmgrd get NEW ORDERS
#> QREMOTE
prints "Queue 'REPLIES' on queue manager 'NEW'" dspmqrte -m NEW -qm OLD -q REPLIES
