#!/bin/sh
# Written by qmgrd setup-mqm. It lets a group administer every object of a queue manager, and may be run or read with the dot command.
(
	[ $# = 2 ] || { echo 'usage: amqauthg.sh QM GROUP' >&2; exit 36; }
	qm=$1 group=$2
	grant() { /opt/mqm/bin/setmqaut -m "$qm" -g "$group" "$@" >/dev/null || exit; }
	grant -t qmgr +alladm
	for type in queue topic channel clntconn listener service process namelist authinfo comminfo; do
		grant -t $type -n '**' +alladm +crt
	done
	grant -t queue -n SYSTEM.ADMIN.COMMAND.QUEUE +dsp +inq +put
	grant -t queue -n SYSTEM.MQEXPLORER.REPLY.MODEL +dsp +inq +get
	echo "group $group now administers queue manager $qm; to connect, it also needs +connect +inq from setmqaut -t qmgr"
)
