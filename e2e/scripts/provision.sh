#!/bin/bash
# provision.sh QM PORT, as mqm: creates and starts a queue manager with a listener, as far as that is still needed.
set -e
. /opt/mqm/bin/setmqenv -s
amqmfsck /var/mqm
[ -d "$(dspmqver -b -f 4096)/qmgrs/$1" ] || crtmqm -lc -ld "$MQ_DATA_PATH/log" -md "$MQ_DATA_PATH/qmgrs" "$1"
endmqlsr -m "$1"
runmqlsr -m "$1" -t tcp -i 127.0.0.1 -p "$2" >>"/var/mqm/errors/$1.out" 2>&1 &
dspmq -m "$1" | grep -q 'STATUS(Running)' || strmqm "$1"
echo 'DEFINE QLOCAL(IN) DEFPSIST(YES) REPLACE' | runmqsc "$1"
