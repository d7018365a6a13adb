"""A WSGI application that uses the MQI before and after gunicorn forks. As a program, it runs gunicorn and sends three requests."""

import http.client
import socket
import subprocess
import sys
from pathlib import Path
from typing import Callable

import ibmmq
from ibmmq import CMQC


def echo(body: bytes) -> bytes:
    qmgr = ibmmq.QueueManager("QM1")
    queue = ibmmq.Queue(qmgr, "GUNICORN", CMQC.MQOO_OUTPUT | CMQC.MQOO_INPUT_SHARED)
    queue.put(body)
    received: bytes = queue.get()
    queue.close()
    qmgr.disconnect()
    return received


def application(environ: dict[str, str], start_response: Callable[[str, list[tuple[str, str]]], object]) -> list[bytes]:
    start_response("200 OK", [])
    return [echo(environ["PATH_INFO"].encode())]


def main() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        options = "--preload --workers 2 --timeout 0 --graceful-timeout 1 --no-control-socket --log-level warning"
        command = [sys.executable, "-m", "gunicorn", *options.split(), f"--bind=fd://{listener.fileno()}", "preload"]
        server = subprocess.Popen(command, cwd=Path(__file__).parent, pass_fds=[listener.fileno()])
    try:
        for path in "/one", "/two", "/three":
            client = http.client.HTTPConnection("127.0.0.1", port, timeout=300)
            client.request("GET", path)
            assert client.getresponse().read() == path.encode()
    finally:
        server.terminate()
        server.wait()


if __name__ == "__main__":
    main()
else:
    connection_of_the_parent = ibmmq.QueueManager("QM1")
