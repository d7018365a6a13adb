"""Usage: receive.py URL ADDRESS. Waits for one message and prints it. MQ_USER and MQ_PASSWORD hold the credentials."""
import os
import sys

from proton.utils import BlockingConnection


def receive(url: str, address: str) -> None:
    connection = BlockingConnection(
        url, user=os.environ["MQ_USER"], password=os.environ["MQ_PASSWORD"], allowed_mechs="PLAIN", allow_insecure_mechs=True
    )
    receiver = connection.create_receiver(address, credit=0)  # no prefetch: each receive asks for one message
    print(receiver.receive(timeout=None).body)
    receiver.accept()  # until now, the message would return to its queue if the program failed
    connection.close()


receive(*sys.argv[1:])
