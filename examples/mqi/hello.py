"""hello.py QMGR QUEUE puts a persistent message, then gets and prints the first message of the queue."""

import sys

import ibmmq
from ibmmq import CMQC

qmgr_name, queue_name = sys.argv[1:]
qmgr = ibmmq.QueueManager(qmgr_name)
queue = ibmmq.Queue(qmgr, queue_name, CMQC.MQOO_OUTPUT | CMQC.MQOO_INPUT_SHARED)
queue.put(b"hello from Python", ibmmq.MD(Format=CMQC.MQFMT_STRING, Persistence=CMQC.MQPER_PERSISTENT))
print(queue.get().decode())
queue.close()
qmgr.disconnect()
