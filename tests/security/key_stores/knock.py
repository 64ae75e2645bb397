"""Tries ways into a port for ZooKeeper's clients, and prints those that work.

Arguments: the address, then ways of the form TRANSPORT[+ACTION]. A transport is `plain`, `tls`, or
the name of a PEM file with a certificate and its key. Servers must be trusted by authority.pem.
Files are in the working directory.
"""

import hashlib
import re
import socket
import ssl
import struct
import sys

CREATE, EXISTS, GET_DATA, AUTH, SASL = 1, 3, 4, 100, 102
NODE_EXISTS = -110


class RefusedError(Exception):
    pass


def buffer(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


class Session:
    def __init__(self, address: str, transport: str) -> None:
        host, port = address.rsplit(":", 1)
        host = host.strip("[]")
        self.socket = socket.create_connection((host, int(port)), timeout=30)
        if transport != "plain":
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.load_verify_locations("authority.pem")
            if transport != "tls":
                context.load_cert_chain(f"{transport}.pem")
            self.socket = context.wrap_socket(self.socket, server_hostname=host)
        self.replies = self.socket.makefile("rb")
        self.exchange(struct.pack(">iqiq", 0, 0, 30_000, 0) + buffer(bytes(16)))

    def exchange(self, packet: bytes) -> bytes:
        self.socket.sendall(buffer(packet))
        length = self.replies.read(4)
        # A TLS alert is no length.
        if len(length) < 4 or length[0] != 0:
            raise RefusedError
        return self.replies.read(int.from_bytes(length, "big"))

    def call(self, operation: int, body: bytes, tolerated: int = 0) -> bytes:
        xid = -4 if operation == AUTH else 1
        reply = self.exchange(struct.pack(">ii", xid, operation) + body)
        if struct.unpack(">i", reply[12:16])[0] not in (0, tolerated):
            raise RefusedError
        return reply[16:]

    def create(self, path: bytes, data: bytes, scheme: bytes, who: bytes) -> None:
        acl = struct.pack(">ii", 1, 31) + buffer(scheme) + buffer(who)
        self.call(CREATE, buffer(path) + buffer(data) + acl + bytes(4), NODE_EXISTS)

    def sasl(self, user: str, password: str) -> None:
        challenge = self.call(SASL, buffer(b""))[4:].decode()
        realm, nonce = (re.search(f'{key}="(.*?)"', challenge)[1] for key in ("realm", "nonce"))
        uri = f"zookeeper/{realm}"
        secret = hashlib.md5(f"{user}:{realm}:{password}".encode()).digest()
        first = hashlib.md5(secret + f":{nonce}:c".encode()).hexdigest()
        second = hashlib.md5(f"AUTHENTICATE:{uri}".encode()).hexdigest()
        proof = hashlib.md5(f"{first}:{nonce}:00000001:c:auth:{second}".encode()).hexdigest()
        response = (
            f'charset=utf-8,username="{user}",realm="{realm}",nonce="{nonce}",nc=00000001,'
            f'cnonce="c",digest-uri="{uri}",response={proof},qop=auth'
        )
        self.call(SASL, buffer(response.encode()))


def attempt(address: str, way: str) -> None:
    transport, *actions = way.split("+")
    session = Session(address, transport)
    for action in actions:
        name, _, value = action.partition("=")
        if name == "digest":
            session.call(AUTH, bytes(4) + buffer(b"digest") + buffer(value.encode()))
        elif name == "sasl":
            session.sasl(*value.split(":"))
        elif name == "write":
            session.create(f"/{value}".encode(), bytes(int(value)), b"world", b"anyone")
        elif name == "locked":
            session.create(b"/locked", b"", b"digest", b"nobody:x")
            session.call(GET_DATA, buffer(b"/locked") + b"\0")
        else:
            raise ValueError(action)
    session.call(EXISTS, buffer(b"/") + b"\0")


def main() -> None:
    address, *ways = sys.argv[1:]
    for way in ways:
        try:
            attempt(address, way)
        except (RefusedError, ConnectionError, ssl.SSLError):
            continue
        print(way)


main()
