"""Tries ways into a port for ZooKeeper's clients, and prints those that work.

Arguments: the address, then ways of the form TRANSPORT[+ACTION]. A transport is `plain`, `tls`, or
the name of a PEM file with a certificate and its key. Servers must be trusted by authority.pem.
Files are in the working directory.
"""

import ssl
import sys

from wire import CREATE, EXISTS, GET_DATA, RefusedError, Session, acl, auth, dial, digest_md5, sized

NODE_EXISTS = -110


def connect(address: str, transport: str) -> Session:
    if transport == "plain":
        return Session(dial(address))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations("authority.pem")
    if transport != "tls":
        context.load_cert_chain(f"{transport}.pem")
    host = address.rsplit(":", 1)[0].strip("[]")
    return Session(context.wrap_socket(dial(address), server_hostname=host))


def create(session: Session, path: bytes, data: bytes, who: str) -> None:
    session.ask(CREATE, sized(path) + sized(data) + acl((31, who)) + bytes(4), NODE_EXISTS)


def attempt(address: str, way: str) -> None:
    transport, *actions = way.split("+")
    session = connect(address, transport)
    for action in actions:
        name, _, value = action.partition("=")
        if name == "digest":
            auth(session, "digest", value)
        elif name == "sasl":
            digest_md5(session, *value.split(":"))
        elif name == "write":
            create(session, f"/{value}".encode(), bytes(int(value)), "world:anyone")
        elif name == "locked":
            create(session, b"/locked", b"", "digest:nobody:x")
            session.ask(GET_DATA, sized(b"/locked") + b"\0")
        else:
            raise ValueError(action)
    session.ask(EXISTS, sized(b"/") + b"\0")


def main() -> None:
    address, *ways = sys.argv[1:]
    for way in ways:
        try:
            attempt(address, way)
        except (RefusedError, ConnectionError, ssl.SSLError):
            continue
        print(way)


main()
