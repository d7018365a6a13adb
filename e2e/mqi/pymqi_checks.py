"""Puts and gets with pymqi, through the channel that MQSERVER names."""

import pymqi
from pymqi import CMQC

qmgr = pymqi.QueueManager("QM1")
queue = pymqi.Queue(qmgr, "DEV.QUEUE.3", CMQC.MQOO_OUTPUT | CMQC.MQOO_INPUT_SHARED)
queue.put(b"hello from pymqi")
md = pymqi.MD()
assert queue.get(None, md) == b"hello from pymqi"
assert md.UserIdentifier.strip() == b"app", f"{md.UserIdentifier} is not the channel's MCAUSER"
queue.close()
qmgr.disconnect()
