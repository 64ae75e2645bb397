"""ZooKeeper's protocol by hand, for tests that must see what a client library would hide."""

import hashlib
import re
import socket
import struct

TIMEOUT_SECONDS = 60
CREATE, EXISTS, GET_DATA, SET_DATA, AUTH, SASL, WHO_AM_I = 1, 3, 4, 5, 100, 102, 107


class RefusedError(Exception):
    pass


def sized(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def request(op: int, body: bytes = b"") -> bytes:
    return sized(struct.pack(">ii", -4 if op == AUTH else 1, op) + body)


def acl(*entries: tuple[int, str]) -> bytes:
    """A list of permissions and `scheme:id`."""
    parts = [struct.pack(">i", perms) + b"".join(map(sized, who.encode().split(b":", 1))) for perms, who in entries]
    return struct.pack(">i", len(entries)) + b"".join(parts)


def dial(address: str) -> socket.socket:
    host, port = address.rsplit(":", 1)
    return socket.create_connection((host.strip("[]"), int(port)), TIMEOUT_SECONDS)


class Session:
    """A new session on a connection, which may have TLS."""

    def __init__(self, stream: socket.socket, timeout_ms: int = 30_000) -> None:
        self.stream = stream
        stream.sendall(sized(struct.pack(">iqiq", 0, 0, timeout_ms, 0) + sized(bytes(16))))
        self.timeout = int.from_bytes(self.frame()[4:8], "big")

    def read(self, count: int) -> bytes:
        data = b""
        while len(data) < count:
            part = self.stream.recv(count - len(data))
            if not part:
                raise RefusedError("closed")
            data += part
        return data

    def frame(self) -> bytes:
        length = self.read(4)
        # A TLS alert is no length.
        if length[0] != 0:
            raise RefusedError("closed")
        return self.read(int.from_bytes(length, "big"))

    def ask(self, op: int, body: bytes = b"", tolerated: int = 0) -> bytes:
        self.stream.sendall(request(op, body))
        reply = self.frame()
        (error,) = struct.unpack_from(">i", reply, 12)
        if error not in (0, tolerated):
            raise RefusedError(f"error {error}")
        return reply[16:]

    def sasl(self, token: bytes) -> bytes | None:
        reply = self.ask(SASL, sized(token))
        return None if reply == struct.pack(">i", -1) else reply[4:]

    def identities(self) -> list[tuple[str, str]]:
        rest, texts = self.ask(WHO_AM_I)[4:], []
        while rest:
            end = 4 + int.from_bytes(rest[:4], "big")
            texts.append(rest[4:end].decode())
            rest = rest[end:]
        return list(zip(texts[::2], texts[1::2], strict=True))


def auth(session: Session, scheme: str, proof: str) -> None:
    session.ask(AUTH, bytes(4) + sized(scheme.encode()) + sized(proof.encode()))


def digest_md5(session: Session, user: str, password: str, encoding: str = "utf-8") -> None:
    challenge = dict(re.findall(r'(\w+)="(.*?)"', (session.sasl(b"") or b"").decode()))
    if not challenge:
        raise RefusedError("no challenge")
    nonce = challenge["nonce"]
    secret = hashlib.md5(f"{user}:zk-sasl-md5:{password}".encode(encoding)).digest()
    first = hashlib.md5(secret + f":{nonce}:c".encode()).hexdigest()

    def response(method: str) -> str:
        second = hashlib.md5(f"{method}:zookeeper/zk-sasl-md5".encode()).hexdigest()
        return hashlib.md5(f"{first}:{nonce}:00000001:c:auth:{second}".encode()).hexdigest()

    proof = session.sasl(
        f'charset=utf-8,username="{user}",realm="zk-sasl-md5",nonce="{nonce}",nc=00000001,cnonce="c",'
        f'digest-uri="zookeeper/zk-sasl-md5",response={response("AUTHENTICATE")},qop=auth'.encode()
    )
    assert proof in (None, f"rspauth={response('')}".encode())
