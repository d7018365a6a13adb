# Scripts that do not fit in MemoryMax are refused, and the queue manager keeps its nonpersistent messages.
packaged_host
drop_in QM1 <<<$'[Service]\nMemoryMax=96M\nMemorySwapMax=0'
systemctl start qmgrd@QM1
mqsc QM1 'DEFINE QLOCAL(Q)'
qmgrd put QM1 Q --persistent=false <<<kept
seq -f 'DEFINE QLOCAL(Q.%.0f)' 150000 >/tmp/queues.mqsc
prints 'commands do not fit' qmgrd flow deploy QM1 /tmp/queues.mqsc
# As with docker exec, the client can count against the same limit.
procs=/sys/fs/cgroup$(property QM1 ControlGroup)/cgroup.procs
prints 'commands do not fit' sh -c "echo 0 >'$procs' && exec qmgrd flow deploy QM1 /tmp/queues.mqsc"
prints 'comparison does not fit' qmgrd diff QM1 /tmp/queues.mqsc
prints 'comparison does not fit' sh -c "echo 0 >'$procs' && exec qmgrd diff QM1 /tmp/queues.mqsc"
prints kept qmgrd get QM1 Q
unit_is QM1 "$running"
