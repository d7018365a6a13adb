# A stop during a get of large messages stays within MemoryMax.
packaged_host
drop_in QM1 <<<$'[Service]\nMemoryMax=128M'
systemctl start qmgrd@QM1
mqsc QM1 $'ALTER QMGR MAXMSGL(30000000)\nDEFINE QLOCAL(Q) MAXMSGL(30000000) NPMCLASS(HIGH)'
for persistent in true false true false true false true false; do
  head -c 20000000 /dev/zero | tr '\0' x | qmgrd put QM1 Q --file --persistent=$persistent
done
qmgrd get QM1 Q --file > >(head -c 1 >/tmp/got; exec sleep 600 >/dev/null 2>&1) 2>/dev/null &
getter=$!
eventually test -s /tmp/got
kill $getter
systemctl stop qmgrd@QM1
unit_is QM1 "$ended"
systemctl start qmgrd@QM1
mqsc QM1 'DISPLAY QLOCAL(Q) CURDEPTH'
grep -q 'CURDEPTH(8)' /tmp/mqsc
unit_is QM1 "$running"
