import json
from collections.abc import Iterator
from subprocess import PIPE, Popen
from urllib.request import urlopen

import pytest


@pytest.fixture(scope="session")
def mq() -> Iterator[dict[str, str]]:
    with Popen(["qmgrd", "start", "--temporary", "--mqsc", "../queues.mqsc"], stdin=PIPE, stdout=PIPE) as server:
        assert server.stdout
        yield json.loads(server.stdout.readline())


@pytest.fixture(autouse=True)
def reset(mq: dict[str, str]) -> None:
    urlopen(mq["http"] + "/qmgrd/reset", data=b"").close()
