"""Checks with OpenSSL that no TLS record continues past the end of a frame, which stalls kazoo."""

import socket
import ssl
import struct
import sys

CREATE, GET_DATA, SET_DATA = 1, 4, 5
OPEN = struct.pack(">iii5si6s", 1, 31, 5, b"world", 6, b"anyone")

host, port = sys.argv[1].rsplit(":", 1)
context = ssl.create_default_context(cafile=sys.argv[2])
tls = context.wrap_socket(socket.create_connection((host, port), 60), server_hostname=host)


def sized(data):
    return struct.pack(">i", len(data)) + data


def request(op, path, rest):
    return sized(struct.pack(">ii", 1, op) + sized(path) + rest)


def read(count):
    data = b""
    while len(data) < count:
        part = tls.recv(count - len(data))
        assert part, "the server closed the connection"
        data += part
    return data


def read_frame():
    frame = read(struct.unpack(">i", read(4))[0])
    assert tls.pending() == 0, "the next frame shares this one's record"
    return frame


tls.sendall(sized(struct.pack(">iqiq", 0, 0, 30_000, 0) + sized(bytes(16))))
read_frame()
# The larger replies span several records, and fill the server's buffers.
for size in [0, 100, 16_300, 70_000]:
    path, data = b"/%d" % size, b"x" * size
    tls.sendall(
        request(CREATE, path, sized(data) + OPEN + bytes(4))
        + request(GET_DATA, path, b"\1") * 100
        + request(SET_DATA, path, sized(b"") + bytes(4))
    )
    _, *values, event, _ = [read_frame() for _ in range(103)]
    assert all(value[16:].startswith(sized(data)) for value in values)
    assert event.endswith(path)
