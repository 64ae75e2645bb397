"""Logs in at a server, and prints the identities that it then has besides its address, or how it was refused.

    client.py HOST:PORT kerberos [mutual | borrowed | private | forged | replayed]
    client.py HOST:PORT digest-md5 USER PASSWORD ENCODING
    client.py HOST:PORT auth SCHEME PROOF
    client.py HOST:PORT websocket SCHEME PROOF
    client.py HOST:PORT http SCHEME PROOF PATH      prints the status of a write and of a read

Kerberos takes its keys from KRB5_CLIENT_KTNAME, and asks for a ticket for SERVICE, by default zookeeper/localhost.
"""

import ctypes
import http.client
import json
import os
import sys

from wire import TIMEOUT_SECONDS, RefusedError, Session, auth, dial, digest_md5


class Buffer(ctypes.Structure):
    _fields_ = (("length", ctypes.c_size_t), ("value", ctypes.c_void_p))


class Initiator:
    """The client's side of GSS-API. The process is short-lived, so nothing is released."""

    def __init__(self, flags):
        self.library = ctypes.CDLL("libgssapi_krb5.so.2")
        self.flags, self.context, self.name = flags, ctypes.c_void_p(), ctypes.c_void_p()
        service = os.environ.get("SERVICE", "zookeeper/localhost").encode()
        self.call("import_name", service, None, ctypes.byref(self.name))

    def call(self, function, *arguments):
        """Passes bytes as input buffers, and returns the output buffer, which `...` stands for."""
        output = Buffer()

        def convert(argument):
            if isinstance(argument, bytes):
                return ctypes.byref(Buffer(len(argument), ctypes.cast(argument, ctypes.c_void_p)))
            return ctypes.byref(output) if argument is ... else argument

        major = self.library["gss_" + function](ctypes.byref(ctypes.c_uint32()), *map(convert, arguments))
        assert major in (0, 1), f"gss_{function}: {major:#x}"
        return ctypes.string_at(output.value, output.length)

    def step(self, token):
        context = ctypes.byref(self.context)
        return self.call("init_sec_context", None, context, self.name, None, self.flags, 0, None, token, None, ..., None, None)


def kerberos(session, manner=""):
    mutual, sequence, integrity = 2, 8, 32
    client = Initiator(integrity | (mutual | sequence if manner == "mutual" else 0))
    ticket = client.step(b"")
    if manner == "replayed":
        Session(dial(sys.argv[1])).sasl(ticket)
    offer = session.sasl(ticket)
    if offer is None:
        return
    if manner == "mutual":
        offer = session.sasl(client.step(offer))
    assert client.call("unwrap", client.context, offer, ..., None, None) == bytes([1, 1, 0, 0])
    choice = bytes([4 if manner == "private" else 1, 0, 0, 0]) + (b"admin" if manner == "borrowed" else b"")
    token = client.call("wrap", client.context, 0, 0, choice, None, ...)
    if manner == "forged":
        token = token[:-1] + bytes([token[-1] ^ 1])
    assert session.sasl(token) is None


def websocket(address, scheme, proof):
    from websockets.sync.client import connect

    with connect(f"ws://{address}/ws", proxy=None, open_timeout=TIMEOUT_SECONDS) as stream:
        credentials = {"op": "auth", "scheme": scheme, "data": {"text": proof}}
        for request in ({"op": "connect", "timeout_ms": 30000}, credentials, {"op": "whoami"}):
            stream.send(json.dumps({"id": 1, **request}))
            reply = json.loads(stream.recv(TIMEOUT_SECONDS))
            if "error" in reply:
                raise RefusedError(reply["error"])
        return [(identity["scheme"], identity["id"]) for identity in reply["ok"]["ids"]]


def status(address, method, scheme, proof, path):
    connection = http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)
    connection.request(method, "/api/v1/znodes" + path, headers={"Authorization": f"{scheme} {proof}"})
    return connection.getresponse().status


def main(address, way, *arguments):
    if way == "http":
        return " ".join(str(status(address, method, *arguments)) for method in ("PUT", "GET"))
    if way == "websocket":
        identities = websocket(address, *arguments)
    else:
        session = Session(dial(address))
        {"kerberos": kerberos, "digest-md5": digest_md5, "auth": auth}[way](session, *arguments)
        identities = session.identities()
    return " ".join(sorted(f"{scheme}:{name}" for scheme, name in identities if scheme != "ip"))


if __name__ == "__main__":
    try:
        print(main(*sys.argv[1:]))
    except RefusedError as refusal:
        print(refusal)
