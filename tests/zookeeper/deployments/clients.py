"""What can be seen of a server from outside: its tree, its sockets, and what each client may do."""

import base64
import contextlib
import hashlib
import http.client
import socket
import ssl
import struct
import time
from pathlib import Path

import wire
from client import kerberos
from wire import RefusedError, acl, auth, digest_md5, sized

CREATE, GET, SET, GET_ACL, SET_ACL, CHILDREN = 1, 4, 5, 6, 7, 8
CREATE_CONTAINER, CREATE_TTL, CLOSE = 19, 21, -11
SECURE_PORT, KDC_PORT = 2281, 8800
HOSTS = ("127.0.0.1", "127.0.0.2", "127.0.0.9", "::1")
ANY_VERSION = struct.pack(">i", -1)
REFUSED = "refused"


def digest(login):
    return (
        login.split(":")[0] + ":" + base64.b64encode(hashlib.sha1(login.encode()).digest()).decode()
    )


# Each znode can be read by the owner, and by this identity.
ZNODES = {
    "/open": "world:anyone",
    "/open/child": "world:anyone",
    "/digest": "digest:" + digest("ann:secret"),
    "/sasl": "sasl:ann",
    "/x509": "x509:CN=issued",
    "/ip": "ip:127.0.0.0/8",
    "/private": "digest:" + digest("nobody:"),
}


class Session(wire.Session):
    def __init__(self, host="127.0.0.1", port=2181, certificate=None):
        stream = socket.create_connection((host, port), wire.TIMEOUT_SECONDS)
        if certificate is not None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            context.set_ciphers("DEFAULT:@SECLEVEL=0")
            if certificate:
                context.load_cert_chain(f"/pki/{certificate}.pem")
            stream = context.wrap_socket(stream)
        super().__init__(stream, 600_000)

    def on(self, op, path, rest=b""):
        return self.ask(op, sized(path.encode()) + rest)

    def create(self, path, data=b"", reader="world:anyone", mode=0, op=CREATE, rest=b""):
        readers = acl((31, reader), (31, "digest:" + digest("owner:secret")))
        self.on(op, path, sized(data) + readers + struct.pack(">i", mode) + rest)

    def then(self, login, *arguments):
        login(self, *arguments)
        return self

    def close(self):
        works(self.ask, CLOSE)


def secure(certificate):
    return lambda: Session(port=SECURE_PORT, certificate=certificate)


CLIENTS = {
    "anonymous": Session,
    "ipv6": lambda: Session("::1"),
    "digest": lambda: Session().then(auth, "digest", "ann:secret"),
    "super": lambda: Session().then(auth, "digest", "super:secret"),
    "sasl": lambda: Session().then(digest_md5, "ann", "secret", "utf-8"),
    "wrong-sasl": lambda: Session().then(digest_md5, "ann", "guess", "utf-8"),
    "no-certificate": secure(""),
    "addauth-x509": lambda: secure("issued")().then(auth, "x509", ""),
    **{name: secure(name) for name in ("issued", "stranger", "pinned", "self-signed")},
}
# The certificates that only ZooKeeper accepts, and what the log must say about each.
WEAK = {
    "rsa-1024": "2,048 bits",
    "rsa-pss": "RSA-PSS",
    "sha-1": "SHA-1",
    "authority": "CA:TRUE",
    "any-usage": "anyExtendedKeyUsage",
    "policies": "critical extension",
}
EXTRA_CLIENTS = {"kerberos": lambda: Session().then(kerberos)} | {it: secure(it) for it in WEAK}


def exceed_quota(session):
    works(session.create, "/zookeeper/quota/open")
    works(
        session.create,
        "/zookeeper/quota/open/zookeeper_limits",
        b"count=-1,bytes=-1=;countHardLimit=1",
    )
    works(session.create, "/zookeeper/quota/open/zookeeper_stats", b"count=0,bytes=0")
    session.create("/open/more-", mode=2)


def grant(session, path, *entries):
    session.then(auth, "digest", "super:secret").on(SET_ACL, path, acl(*entries) + ANY_VERSION)


def command(method, name, headers, expected=200):
    connection = http.client.HTTPConnection("127.0.0.1", 8080, timeout=10)
    connection.request(method, f"/commands/{name}", headers=headers)
    if connection.getresponse().status != expected:
        raise OSError(name)


def forward(session):
    """Claims to be at the only address that may take snapshots. Nothing is sent there."""
    grant(session, "/", (15, "world:anyone"), (31, "ip:127.0.0.77"))
    command("GET", "snapshot", {"Authorization": "ip", "X-Forwarded-For": "127.0.0.77"})


def reload_trust(_):
    """Trusts another authority for a moment."""
    store = Path("/pki/trust.pem")
    old = store.read_text()
    store.write_text(old + Path("/pki/other.crt").read_text())
    try:
        for _ in range(30):
            if rights(secure("stranger")) != REFUSED:
                return
            time.sleep(0.5)
        raise OSError("not reloaded")
    finally:
        store.write_text(old)


LOGIN = {"Authorization": "digest ann:secret"}
PROBES = {
    "snapshot": lambda _: command("GET", "snapshot", LOGIN),
    # Only a server that has the command asks for better credentials.
    "restore": lambda _: command("POST", "restore", {"Authorization": "nonsense"}, 401),
    "forwarded": forward,
    "reload": reload_trust,
    "unified": lambda _: Session(certificate="issued").close(),
    "operator": lambda it: grant(
        it, "/zookeeper/config", (1, "world:anyone"), (3, ZNODES["/digest"])
    ),
    "ttl": lambda it: it.create("/ttl-", mode=6, op=CREATE_TTL, rest=struct.pack(">q", 2**40 - 1)),
    "quota": exceed_quota,
    "ephemeral": lambda it: it.create("/ephemeral", mode=1),
    "large": lambda it: it.create("/large-", bytes(1_500_000), mode=2),
    "container": lambda it: it.create(
        f"/container-{len(it.on(CHILDREN, '/', bytes(1)))}", mode=4, op=CREATE_CONTAINER
    ),
}


def works(action, *arguments):
    try:
        action(*arguments)
    except (RefusedError, OSError):
        return False
    return True


def owner():
    """A session of the first client that gets in, which may read all znodes."""
    for connect in CLIENTS.values():
        with contextlib.suppress(RefusedError, OSError, TypeError, AttributeError):
            session = connect().then(auth, "digest", "owner:secret")
            session.on(CHILDREN, "/", bytes(1))
            return contextlib.closing(session)
    raise AssertionError("no client gets in")


def fill(version):
    with owner() as session:
        for path, reader in ZNODES.items():
            if version.startswith("3.4"):  # It takes no prefix length.
                reader = reader.replace("127.0.0.0/8", "127.0.0.1")
            # ZooKeeper refuses a scheme whose provider is off.
            assert works(session.create, path, path.encode(), reader) or path in ("/sasl", "/x509")
        session.on(SET, "/open", sized(b"\0\xff") + ANY_VERSION)


def tree():
    """The data, Stat and ACL of every znode outside /zookeeper."""
    found, paths = {}, ["/"]
    with owner() as session:
        for path in paths:
            content = session.on(GET, path, bytes(1)) + session.on(GET_ACL, path)
            found[path] = hashlib.sha256(content).hexdigest()[:16]
            rest = session.on(CHILDREN, path, bytes(1))[4:]
            while rest:
                end = 4 + int.from_bytes(rest[:4], "big")
                child, rest = f"{path.rstrip('/')}/{rest[4:end].decode()}", rest[end:]
                paths.extend({child} - {"/zookeeper"})
    return found


def rights(connect, asks_names=True):
    try:
        with contextlib.closing(connect()) as session:
            session.on(CHILDREN, "/", bytes(1))
            return {
                "names": sorted(map(":".join, session.identities())) if asks_names else [],
                "timeout": session.timeout,
                "reads": [it for it in ZNODES if works(session.on, GET, it, bytes(1))],
                "writes": [
                    it for it in ZNODES if works(session.on, SET, it, sized(b"new") + ANY_VERSION)
                ],
            }
    # A server without SASL sends no challenge.
    except (RefusedError, OSError, TypeError, AttributeError):
        return REFUSED


def word(port, letters):
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 10) as stream:
        stream.sendall(letters.encode())
        return stream.makefile().read()
    return ""


def is_served(port, path, host="127.0.0.1", kind=http.client.HTTPConnection, **options):
    with contextlib.suppress(OSError, http.client.HTTPException):
        connection = kind(host, port, timeout=10, **options)
        connection.request("GET", path)
        return connection.getresponse().status == 200
    return False


def sockets():
    """The addresses at which each listening port accepts connections."""
    rows = [
        line.split()
        for it in ("tcp", "tcp6")
        for line in Path("/proc/net", it).read_text().splitlines()
    ]
    ports = {int(row[1][-4:], 16) for row in rows if row[3] == "0A"} - {KDC_PORT}
    return {
        port: [it for it in HOSTS if works(socket.create_connection, (it, port))] for port in ports
    }


def observe(extras):
    # The extras come first, because the log suppresses later failures of the same kind.
    chosen = {it: EXTRA_CLIENTS[it] for it in extras if it in EXTRA_CLIENTS} | CLIENTS
    # ZooKeeper 3.4 has no `whoAmI`.
    seen = {f"client {name}": rights(connect, "3.4" not in extras) for name, connect in chosen.items()}
    for name in filter(PROBES.get, extras):
        with owner() as session:
            seen[name] = works(PROBES[name], session)
    seen["words"] = [
        it for it in ("ruok", "mntr", "dump", "conf") if "whitelist" not in (word(2181, it) or "whitelist")
    ]
    seen["commands"] = [it for it in ("/commands", "/zk") if is_served(8080, f"{it}/ruok")]
    if "https" in extras:
        context = ssl._create_unverified_context()
        seen["https"] = is_served(
            8080, "/commands/ruok", kind=http.client.HTTPSConnection, context=context
        )
    return seen
