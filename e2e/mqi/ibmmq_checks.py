"""ibmmq_checks.py CONNAME PASSWORD uses IBM's Python package locally and as a client."""

import sys

import ibmmq
from ibmmq import CMQC, CMQCFC


def create_queue(qmgr: ibmmq.QueueManager, name: str) -> None:
    pcf = ibmmq.PCFExecute(qmgr, response_wait_interval=300_000)
    pcf.MQCMD_CREATE_Q({CMQC.MQCA_Q_NAME: name.encode(), CMQC.MQIA_Q_TYPE: CMQC.MQQT_LOCAL, CMQC.MQIA_MAX_Q_DEPTH: 17})
    (reply,) = pcf.MQCMD_INQUIRE_Q({CMQC.MQCA_Q_NAME: name.encode(), CMQCFC.MQIACF_Q_ATTRS: [CMQC.MQIA_MAX_Q_DEPTH]})
    assert reply[CMQC.MQIA_MAX_Q_DEPTH] == 17, reply


def put_and_get(queue: ibmmq.Queue) -> None:
    body = bytes(range(256)) * 400  # larger than the package's first buffer
    sent, received = ibmmq.MD(Priority=7), ibmmq.MD()
    queue.put(body, sent)
    assert queue.get(None, received) == body
    assert received.MsgId == sent.MsgId != CMQC.MQMI_NONE and received.Priority == 7


def pass_property(qmgr: ibmmq.QueueManager, queue: ibmmq.Queue) -> None:
    sent, received = ibmmq.MessageHandle(qmgr), ibmmq.MessageHandle(qmgr)
    sent.properties.set("colour", "green")
    queue.put(b"body", ibmmq.MD(), ibmmq.PMO(Version=CMQC.MQPMO_VERSION_3, OriginalMsgHandle=sent.get_handle()))
    gmo = ibmmq.GMO(Version=CMQC.MQGMO_VERSION_4, Options=CMQC.MQGMO_PROPERTIES_IN_HANDLE, MsgHandle=received.get_handle())
    assert queue.get(len(b"body"), ibmmq.MD(), gmo) == b"body"
    assert received.properties.get("colour") == "green"


def publish(qmgr: ibmmq.QueueManager) -> None:
    subscription = ibmmq.Subscription(qmgr)
    subscription.sub(sub_opts=CMQC.MQSO_CREATE | CMQC.MQSO_MANAGED, topic_string="dev/python/#")
    topic = ibmmq.Topic(qmgr, topic_string="dev/python/news", open_opts=CMQC.MQOO_OUTPUT)
    topic.pub(b"published")
    assert subscription.get() == b"published"
    topic.close()
    subscription.close(close_sub_queue=True)


def exercise(qmgr: ibmmq.QueueManager, name: str) -> None:
    create_queue(qmgr, name)
    queue = ibmmq.Queue(qmgr, name, CMQC.MQOO_OUTPUT | CMQC.MQOO_INPUT_SHARED)
    put_and_get(queue)
    pass_property(qmgr, queue)
    queue.close()
    publish(qmgr)
    qmgr.disconnect()


conname, password = sys.argv[1:]
exercise(ibmmq.QueueManager("QM1"), "PYTHON.LOCAL")
exercise(ibmmq.connect("QM1", "DEV.ADMIN.SVRCONN", conname, "admin", password), "PYTHON.CLIENT")
try:
    ibmmq.connect("QM1", "DEV.ADMIN.SVRCONN", conname, "admin", "wrong password")
    sys.exit("a wrong password was accepted")
except ibmmq.MQMIError as error:
    assert error.reason == CMQC.MQRC_NOT_AUTHORIZED, error
