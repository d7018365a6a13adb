"""Usage: send.py URL ADDRESS TEXT. MQ_USER and MQ_PASSWORD hold the credentials."""
import os
import sys

from proton import Message
from proton.utils import BlockingConnection


def send(url: str, address: str, text: str) -> None:
    # Without TLS, Proton sends a password only if it is told to. Use an amqps:// URL for another machine.
    connection = BlockingConnection(
        url, user=os.environ["MQ_USER"], password=os.environ["MQ_PASSWORD"], allowed_mechs="PLAIN", allow_insecure_mechs=True
    )
    connection.create_sender(address).send(Message(body=text, durable=True))  # returns when the message is on disk
    connection.close()


send(*sys.argv[1:])
