"""For each argument NAME=PORT, holds idle sockets on that port while an application puts persistent messages. See idle-sockets."""
import os
import resource
import socket
import ssl
import subprocess
import sys
import time

SOCKETS, PUTS = 3000, 20
DATA = os.environ["QMGRD_DATA"]
QUEUE = ["QM1", "Q", "--connect", "127.0.0.1:1414", "--channel", "APP"]


def connect(name: str, port: str) -> socket.socket:
    if name == "local":
        s = socket.socket(socket.AF_UNIX)
        s.connect(f"{DATA}/QM1.sock")
        return s
    s = socket.create_connection(("127.0.0.1", int(port)), timeout=60)
    if name == "keep-alive":
        s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # or each request waits 40 ms for an acknowledgement
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.load_verify_locations(f"{DATA}/QM1/https/tls.crt")
        try:
            s = tls.wrap_socket(s, server_hostname="localhost")
            s.sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
            s.recv(4096)
        except OSError:
            pass  # the queue manager has closed it to stay within its limit
    return s


def mqsc(script: str) -> str:
    return subprocess.run(["runmqsc", "QM1"], input=script, stdout=subprocess.PIPE, text=True, check=True, timeout=120).stdout


def check(name: str, port: str) -> None:
    app = subprocess.Popen(["qmgrd", "put", *QUEUE], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
    while "OPPROCS(1)" not in mqsc("DISPLAY QSTATUS(Q)"):
        assert app.poll() is None
    idle = [connect(name, port) for _ in range(SOCKETS)]
    app.communicate((b"x" * 2_000_000 + b"\n") * PUTS, timeout=300)
    assert app.returncode == 0, name
    assert f"CURDEPTH({PUTS})" in mqsc("DISPLAY QSTATUS(Q)\nCLEAR QLOCAL(Q)"), name
    for s in idle:
        s.close()
    deadline = time.monotonic() + 120
    while subprocess.run(["qmgrd", "get", *QUEUE], capture_output=True).returncode > 1:
        assert time.monotonic() < deadline, "no client is accepted after the sockets have closed"
    print(f"ok: persistent puts and runmqsc work beside {SOCKETS} idle {name} sockets")


resource.setrlimit(resource.RLIMIT_NOFILE, (2 * SOCKETS, 2 * SOCKETS))
for argument in sys.argv[1:]:
    kind, _, number = argument.partition("=")
    check(kind, number)
