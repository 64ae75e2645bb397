"""Connects kazoo with TLS to a server, and protects a znode by the client's certificate."""

import sys
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl


def client(server: str, files: Path, certificate: str | None) -> KazooClient:
    """A client that checks the server's name, and shows this certificate."""
    own = {}
    if certificate is not None:
        own = {
            "certfile": str(files / f"{certificate}.pem"),
            "keyfile": str(files / f"{certificate}-key.pem"),
        }
    kazoo = KazooClient(
        server, use_ssl=True, ca=str(files / "authority.pem"), check_hostname=True, **own
    )
    kazoo.start(timeout=20)
    return kazoo


def main(server: str, files: Path) -> None:
    ann = client(server, files, "ann")
    ann.create("/own", b"x" * 100_000, acl=[make_acl("x509", "CN=ann", all=True)])
    assert ann.get("/own")[0] == b"x" * 100_000
    other = client(server, files, None)
    try:
        other.get("/own")
        raise AssertionError("another client reads the znode")
    except NoAuthError:
        pass
    for kazoo in [ann, other]:
        kazoo.stop()


main(sys.argv[1], Path(sys.argv[2]))
