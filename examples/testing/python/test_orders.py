"""Run with "pytest" in this directory. It needs python-qpid-proton, and qmgrd on the PATH."""
from collections.abc import Iterator
from urllib.request import urlopen

import pytest
from proton import ConnectionException, Message
from proton.utils import BlockingConnection, BlockingReceiver, SendException


def send(mq: dict[str, str], queue: str, text: str) -> None:
    connection = BlockingConnection(mq["amqp"], timeout=60)
    try:
        connection.create_sender(queue).send(Message(body=text, durable=True))
    finally:
        connection.close()


@pytest.fixture(scope="class")
def consumer(mq: dict[str, str]) -> Iterator[BlockingReceiver]:
    """It stays connected from test to test, and takes a message only when it is asked for one."""
    connection = BlockingConnection(mq["amqp"], timeout=60)
    yield connection.create_receiver("ORDERS", credit=0)
    connection.close()


class TestWithOneConsumer:
    @pytest.mark.parametrize("order", ["first", "second", "third"])
    def test_sees_only_its_own_messages(self, mq: dict[str, str], consumer: BlockingReceiver, order: str) -> None:
        send(mq, "ORDERS", order)
        send(mq, "ORDERS", "left behind")
        assert consumer.receive().body == order
        consumer.accept()


def test_meets_a_full_queue(mq: dict[str, str]) -> None:
    send(mq, "SMALL", "first")
    with pytest.raises(SendException):
        send(mq, "SMALL", "second")


@pytest.mark.parametrize("failure", ["/qmgrd/break", "/qmgrd/restart"])
def test_reconnects(mq: dict[str, str], failure: str) -> None:
    send(mq, "ORDERS", "unacknowledged")
    receiver = BlockingConnection(mq["amqp"], timeout=60).create_receiver("ORDERS")
    assert receiver.receive().body == "unacknowledged"
    urlopen(mq["http"] + failure, data=b"").close()
    with pytest.raises(ConnectionException):
        receiver.receive()
    connection = BlockingConnection(mq["amqp"], timeout=60)
    assert connection.create_receiver("ORDERS").receive().body == "unacknowledged"
    connection.close()
