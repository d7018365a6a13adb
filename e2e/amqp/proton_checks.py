"""Usage: proton_checks.py URL basics|interop. Checks Qpid Proton on an AMQP channel of the queue manager QM1."""
import json
import os
import signal
import subprocess
import sys
import uuid
from collections.abc import Callable

from proton import ConnectionException, Delivery, Link, Message, Sender, symbol
from proton.handlers import TransactionHandler
from proton.reactor import LinkOption, Transaction
from proton.utils import BlockingConnection, LinkDetached

URL = sys.argv[1]
WAIT = 300  # seconds; bounds every wait
QUEUE = "DEV.ORDERS"


def connect(password: str = os.environ["MQ_PASSWORD"]) -> BlockingConnection:
    return BlockingConnection(
        URL, timeout=WAIT, user=os.environ["MQ_USER"], password=password, allowed_mechs="PLAIN", allow_insecure_mechs=True
    )


def qmgrd(*args: str, stdin: str = "") -> str:
    return subprocess.run(["qmgrd", *args], input=stdin, text=True, check=True, stdout=subprocess.PIPE).stdout


def equal(got: object, want: object) -> None:
    assert got == want, f"got {got!r:.300}, want {want!r:.300}"


def fails(kind: type[Exception], text: str, action: Callable[[], object]) -> None:
    try:
        action()
    except kind as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"no error; wanted {text}")


class AsQueue(LinkOption):
    def apply(self, link: Link) -> None:
        link.target.capabilities.put_object(symbol("queue"))


def exchange_with_the_command_line() -> None:
    connection = connect()
    connection.create_sender(QUEUE).send(Message(body="hello", durable=True))
    stored = json.dumps(json.loads(qmgrd("get", "QM1", QUEUE, "--json")), separators=(",", ":"))
    for part in ('"hello"', '"MQSTR"', '"persistence":1'):
        assert part in stored, stored
    qmgrd("put", "QM1", QUEUE, stdin="a line\n")
    receiver = connection.create_receiver(QUEUE)
    equal(receiver.receive().body, "a line")
    receiver.accept()
    connection.close()


def pass_messages_unchanged() -> None:
    producer, consumer = connect(), connect()
    sender, receiver = producer.create_sender(QUEUE), consumer.create_receiver(QUEUE)
    listed = Message(body=["a", 1, [None]], id=uuid.uuid4(), annotations={symbol("x-opt-a"): "b"})
    for sent in (Message(body=os.urandom(1 << 20)), listed):
        sender.send(sent)
        got = receiver.receive()
        equal((got.body, got.id, got.annotations, got.inferred), (sent.body, sent.id, sent.annotations, False))
        receiver.accept()
    producer.close()
    consumer.close()


def accept_the_second_and_die() -> None:
    connection = connect()
    receiver = connection.create_receiver(QUEUE, credit=3)
    equal([receiver.receive().body for _ in range(3)], ["1", "2", "3"])
    assert receiver.fetcher
    second = receiver.fetcher.unsettled[1]
    second.update(Delivery.ACCEPTED)
    connection.wait(lambda: bool(second.settled))
    os.kill(os.getpid(), signal.SIGKILL)


def redeliver_after_a_kill() -> None:
    qmgrd("put", "QM1", QUEUE, stdin="1\n2\n3\n")
    equal(subprocess.run([sys.executable, __file__, URL, "die"], check=False).returncode, -signal.SIGKILL)
    connection = connect()
    receiver = connection.create_receiver(QUEUE, credit=3)
    for body in ("1", "3"):
        got = receiver.receive()
        equal((got.body, got.delivery_count), (body, 1))
        receiver.accept()
    connection.close()


def report_errors() -> None:
    fails(ConnectionException, "amqp:unauthorized-access", lambda: connect("wrong"))
    connection = connect()
    fails(LinkDetached, "amqp:not-found", lambda: connection.create_sender("MISSING", options=AsQueue()))
    fails(LinkDetached, "amqp:unauthorized-access", lambda: connection.create_sender("SECRET"))
    delivery = connection.create_sender("DEV.FULL").send(Message(body="x"), error_states=[])
    assert delivery.remote.condition
    equal((delivery.remote_state, delivery.remote.condition.description), (Delivery.REJECTED, "reason 2053 (MQRC_Q_FULL)"))
    connection.close()


class Transactions(TransactionHandler):
    """Runs one transaction at a time on a blocking connection."""

    def __init__(self, connection: BlockingConnection) -> None:
        self.connection = connection
        self.events: list[str] = []

    def on_transaction_declared(self, event: object) -> None:
        self.events.append("declared")

    def on_transaction_committed(self, event: object) -> None:
        self.events.append("committed")

    def on_transaction_aborted(self, event: object) -> None:
        self.events.append("aborted")

    def on_transaction_commit_failed(self, event: object) -> None:
        self.events.append("failed")

    def expect(self, event: str) -> None:
        self.connection.wait(lambda: bool(self.events))
        equal(self.events.pop(), event)

    def begin(self) -> Transaction:
        assert self.connection.conn
        transaction = self.connection.container.declare_transaction(self.connection.conn, handler=self)
        self.expect("declared")
        return transaction


def send_and_receive_in_transactions() -> None:
    connection = connect()
    transactions, sender = Transactions(connection), connection.create_sender(QUEUE).link
    assert isinstance(sender, Sender)
    for end, event in ((Transaction.abort, "aborted"), (Transaction.commit, "committed")):
        transaction = transactions.begin()
        transaction.send(sender, Message(body=event, durable=True))
        end(transaction)
        transactions.expect(event)
    receiver = connection.create_receiver(QUEUE, credit=1)
    assert receiver.fetcher
    for count, (end, event) in enumerate(((Transaction.abort, "aborted"), (Transaction.commit, "committed"))):
        transaction, got = transactions.begin(), receiver.receive()
        equal((got.body, got.delivery_count), ("committed", count))
        transaction.accept(receiver.fetcher.unsettled.popleft())
        end(transaction)
        transactions.expect(event)
    connection.close()
    status = subprocess.run(["runmqsc", "QM1"], input=f"DISPLAY QLOCAL({QUEUE}) CURDEPTH", text=True, check=True, stdout=subprocess.PIPE)
    assert "CURDEPTH(0)" in status.stdout, status.stdout


def interoperate_with_ibm_jms() -> None:
    """Makes two requests of IbmPeer, and answers its two."""
    connection = connect()
    replies = connection.create_receiver(None, dynamic=True)
    sender = connection.create_sender("DEV.TO.JMS")
    properties = {"s": "<é>", "n": -7, "b": True, "d": 1.5}
    bodies: list[str | bytes] = ["grüße", b"\x00\x01\xff"]
    correlations: list[str | bytes] = [str(uuid.uuid4()), os.urandom(24)]
    for body, correlation in zip(bodies, correlations):
        sender.send(Message(body=body, correlation_id=correlation, properties=properties, reply_to=replies.remote_source.address,
                            durable=True))  # the reply is then persistent too
        reply = replies.receive()
        equal((reply.body, reply.correlation_id, reply.properties), (body, correlation, properties))
        replies.accept()
    requests = connection.create_receiver("DEV.TO.PYTHON")
    for body in bodies:
        request = requests.receive()
        equal((request.body, request.properties), (body, properties))
        sender = connection.create_sender(request.reply_to)
        sender.send(Message(body=body, correlation_id=request.correlation_id or request.id, properties=request.properties))
        sender.close()
        requests.accept()
    connection.close()


CHECKS: dict[str, list[Callable[[], None]]] = {
    "basics": [exchange_with_the_command_line, pass_messages_unchanged, redeliver_after_a_kill, report_errors,
               send_and_receive_in_transactions],
    "interop": [interoperate_with_ibm_jms],
    "die": [accept_the_second_and_die],
}
for check in CHECKS[sys.argv[2]]:
    check()
    print(f"Proton: {check.__name__} passed")
