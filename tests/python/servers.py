"""Starts servers that do not outlive the script."""

import atexit
import subprocess
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path
from typing import Any

ZOOKEEPER = "org.apache.zookeeper.server.quorum.QuorumPeerMain"


def start(command: Sequence[str | Path], log: Path | None = None, **options: Any) -> subprocess.Popen[bytes]:
    """Appends the output to `log`, if there is one. The options are those of `Popen`."""
    with log.open("a") if log else nullcontext() as output:
        process = subprocess.Popen(command, stdout=output, stderr=output, **options)
    atexit.register(kill, process)
    return process


def kill(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()
