# Each kind of growth, and then all together, is refused in time under a real MemoryMax of 256 MiB.
ulimit -n 100000
export QMGRD_REAL_LIMIT=1 QMGRD_BUDGET=crash TMPDIR=/var/tmp # /tmp is in memory
for test in EachGrowth/{connections,MQTT_sessions,^retained_publications,a_group_for_each,simultaneous} AllGrowths ManyConnections; do
  bin/memorylimit.test -limit 256 -levels 100 -test.v -test.run "$test" | tee /tmp/growth
  grep -q 'the peak' /tmp/growth
done
