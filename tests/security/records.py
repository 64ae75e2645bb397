"""Checks with OpenSSL that no TLS record continues past the end of a frame, which stalls kazoo."""

import ssl
import sys

from wire import CREATE, GET_DATA, SET_DATA, Session, acl, dial, request, sized

context = ssl.create_default_context(cafile=sys.argv[2])
tls = context.wrap_socket(dial(sys.argv[1]), server_hostname=sys.argv[1].rsplit(":", 1)[0])
session = Session(tls)


def read_frame():
    frame = session.frame()
    assert tls.pending() == 0, "the next frame shares this one's record"
    return frame


# The larger replies span several records, and fill the server's buffers.
for size in [0, 100, 16_300, 70_000]:
    path, data = b"/%d" % size, b"x" * size
    tls.sendall(
        request(CREATE, sized(path) + sized(data) + acl((31, "world:anyone")) + bytes(4))
        + request(GET_DATA, sized(path) + b"\1") * 100
        + request(SET_DATA, sized(path) + sized(b"") + bytes(4))
    )
    _, *values, event, _ = [read_frame() for _ in range(103)]
    assert all(value[16:].startswith(sized(data)) for value in values)
    assert event.endswith(path)
