"""Makes the data fixtures of a release with its server: member directories, an export, a backup and a flight recording.

    PYTHONPATH=tests/python python3 tests/released/make_data.py OTTERKEEPER FOLDER PORT CLASSPATH [FIXTURE...]

OTTERKEEPER is the release's binary, and CLASSPATH has ZooKeeper's jars for the mirror to follow. Logs record the members'
addresses, so each cluster gets fixed ports: a block of 200 each from PORT on, which no other fixture may use.
Without FIXTURE, it makes all that `main` lists. Those that start from a backup need `ordinary` before them.
LD_PRELOAD must name the library of `otterkeeper-disk`, whose slow syncs let a mirror be killed while it switches.
"""

import base64
import getpass
import http.client
import json
import multiprocessing
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import servers
from relay import relay

Json = Any

ANN = "ann:secret"
ANN_DIGEST = "ann:7RJfAeIvrl4zdj6sS2fXrQHDvHM="
# The longest time to live, nearly 35 years: these znodes are to be there when the directories are opened.
DECADES = (1 << 40) - 1


class Session:
    """JSON over a WebSocket."""

    def __init__(self, port: int) -> None:
        address = ("127.0.0.1", port)
        self.stream = socket.create_connection(address)
        self.number = 0
        head = [
            "GET /ws HTTP/1.1",
            f"Host: 127.0.0.1:{port}",
            "Connection: Upgrade",
            "Upgrade: websocket",
            "Sec-WebSocket-Version: 13",
            "Sec-WebSocket-Key: " + base64.b64encode(bytes(16)).decode(),
        ]
        self.stream.sendall("\r\n".join([*head, "", ""]).encode())
        answer = b""
        while not answer.endswith(b"\r\n\r\n"):
            answer += self.exactly(1)

    def exactly(self, length: int) -> bytes:
        data = b""
        while len(data) < length:
            part = self.stream.recv(length - len(data))
            assert part, "the server hung up"
            data += part
        return data

    def send(self, kind: int, data: bytes) -> None:
        # The mask, which a client must have, is zero.
        self.stream.sendall(struct.pack("!BBQ4x", 0x80 | kind, 0x80 | 127, len(data)) + data)

    def hear(self) -> tuple[int, bytes]:
        kind, length = self.exactly(2)
        if length == 126:
            (length,) = struct.unpack("!H", self.exactly(2))
        elif length == 127:
            (length,) = struct.unpack("!Q", self.exactly(8))
        return kind & 15, self.exactly(length)

    def ask(self, op: str, **fields: Json) -> Json:
        """What the server answers."""
        self.number += 1
        self.send(1, json.dumps({"id": self.number, "op": op, **fields}).encode())
        while True:
            kind, data = self.hear()
            if kind == 9:
                self.send(10, data)
            elif kind == 1:
                answer = json.loads(data)
                if answer.get("id") == self.number:
                    return answer

    def do(self, op: str, **fields: Json) -> Json:
        """What comes of something that must work."""
        answer = self.ask(op, **fields)
        assert "ok" in answer, (op, fields, answer)
        return answer["ok"]


def text(value: str) -> Json:
    return {"text": value}


def acl(perms: int, scheme: str, id: str) -> Json:
    return {"perms": perms, "scheme": scheme, "id": id}


def first_half(session: Session) -> None:
    """What the snapshot will hold."""
    session.do("create", path="/app", data=text("an application"))
    session.do("create", path="/app/null", data=None)
    session.do("create", path="/app/empty", data=text(""))
    session.do("create", path="/app/bytes", data={"base64": "AP/+gA=="})
    session.do("create", path="/app/korean", data=text("\uc218\ub2ec"))
    session.do("create", path="/acl")
    session.do("create", path="/acl/digest", acl=[acl(31, "auth", "")])
    session.do("create", path="/acl/ip", acl=[acl(31, "ip", "127.0.0.0/8")])
    session.do("create", path="/acl/world", acl=[acl(1, "world", "anyone")])
    session.do("create", path="/acl/several", acl=[acl(31, "auth", ""), acl(5, "world", "anyone")])
    session.do("set_acl", path="/acl/several", acl=[acl(31, "auth", ""), acl(1, "ip", "10.0.0.1")])
    session.do("create", path="/queue")
    for _ in range(12):
        last = session.do("create", path="/queue/job-", mode="persistent_sequential")["path"]
    session.do("delete", path=last)
    session.do("create", path="/container", mode="container")
    session.do("create", path="/container/child")
    session.do("create", path="/containers")
    session.do("create", path="/containers/c-", mode="container_sequential")
    session.do("create", path="/ttl", mode="ttl", ttl_ms=DECADES, data=text("for decades"))
    session.do("create", path="/ttls")
    session.do("create", path="/ttls/t-", mode="ttl_sequential", ttl_ms=DECADES)
    session.do("create", path="/session")
    session.do("create", path="/session/one", mode="ephemeral", data=text("mine"))
    quota = "/zookeeper/quota/app"
    limits = "count=100,bytes=-1=;byteHardLimit=2000000;countHardLimit=-1"
    session.do("create", path=quota)
    session.do("create", path=f"{quota}/zookeeper_limits", data=text(limits))
    session.do("create", path=f"{quota}/zookeeper_stats", data=text("count=0,bytes=0"))
    session.do("create", path="/versions")
    for version in range(30):
        session.do("set", path="/versions", data=text(str(version)), version=version)


def second_half(session: Session) -> None:
    """What the log alone will hold."""
    session.do("create", path="/session/s-", mode="ephemeral_sequential", number=1)
    session.do("set", path="/app", data=text("a newer version"), version=0, number=2, answered=1)
    session.do("set", path="/app/empty", data=None)
    session.do("set", path="/app/null", data=text(""))
    both = [
        {"op": "create", "path": "/multi"},
        {"op": "create", "path": "/multi/a", "data": text("a")},
        {"op": "check", "path": "/multi", "version": 0},
        {"op": "set", "path": "/multi", "data": text("both")},
    ]
    session.do("multi", ops=both)
    session.do("multi", ops=[{"op": "delete", "path": "/multi/a"}, {"op": "delete", "path": "/nothing"}])
    session.do("create", path="/queue/job-", mode="persistent_sequential")
    session.do("delete", path="/app/bytes")
    session.do("create", path="/app/bytes", data={"base64": "/wA="})
    # What the leader cleans away.
    session.do("create", path="/gone", mode="container")
    session.do("create", path="/gone/child")
    session.do("delete", path="/gone/child")
    session.do("create", path="/short", mode="ttl", ttl_ms=1)


def reads(session: Session) -> list[str]:
    """All that can be read of each znode, a question and its answer in a line."""
    # The Stat comes with the data; who made a znode is forgotten when a server ends.
    kept = {"get": ("data", "stat"), "get_acl": ("acl",), "children": ("names",), "explain": ("mode", "ttl_ms")}
    paths, lines = ["/"], []
    for path in paths:
        for op, names in kept.items():
            answer = session.do(op, path=path)
            if op == "children":
                paths += [path.rstrip("/") + "/" + name for name in answer["names"]]
            answer = {name: answer[name] for name in names if name in answer}
            if path == "/long":
                answer.pop("data", None)
            lines.append(f"{op} {path} {json.dumps(answer)}")
    return lines


class Cluster:
    """The servers of one fixture. Member N has HTTP on `port + N` and ZooKeeper's protocol on `port + 100 + N`."""

    def __init__(self, binary: str, data: Path, port: int) -> None:
        self.binary, self.data, self.port = binary, data, port
        self.servers: dict[int, subprocess.Popen[bytes]] = {}
        self.credentials: Json = {}
        data.mkdir()

    def start(self, member: int, *flags: str, command: str = "serve") -> None:
        words = [self.binary, command, "--id", str(member), "--data", f"{self.data}/{member}"]
        words += ["--listen", self.http(member), "--zk-listen", f"127.0.0.1:{self.port + 100 + member}"]
        words += ["--session-max-ms", "3600000", "--container-check-ms", "500", *flags]
        self.servers[member] = servers.start(words, cwd=self.data)

    def http(self, member: int) -> str:
        return f"127.0.0.1:{self.port + member}"

    def peers(self) -> list[str]:
        return [f"--peer={member}=ws://{self.http(member)}" for member in (1, 2, 3)]

    def run(self, *words: str | Path, at: int = 1) -> None:
        subprocess.run([self.binary, "--server", self.http(at), *words], check=True)

    def add(self, member: int, *flags: str) -> None:
        self.start(member, "--join", *flags)
        time.sleep(2)
        self.run("cluster", "add", str(member), f"ws://{self.http(member)}")

    def session(self, member: int = 1) -> Session:
        """Opens the session that the tests resume, or resumes it."""
        session = Session(self.port + member)
        opened = session.do("connect", **(self.credentials or {"timeout_ms": 3_600_000}))
        self.credentials = {name: opened[name] for name in ("session", "password", "timeout_ms")}
        session.do("auth", scheme="digest", data=text(ANN))
        return session

    def wait_for_record(self, word: str, member: int = 1) -> None:
        """Waits until the identity of a member has this word."""
        until = time.monotonic() + 60
        while word not in (self.data / f"{member}/identity").read_text():
            assert time.monotonic() < until, f"member {member} is not {word}"
            time.sleep(0.01)

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        for server in self.servers.values():
            server.send_signal(how)
        for server in self.servers.values():
            server.wait()

    def keep(self, session: Session, members: list[int], out: Path, *more: str) -> None:
        """Records what a client reads, kills the servers, and packs their directories."""
        lines = [json.dumps(self.credentials), *reads(session)]
        # A log records that an entry is committed only with a later one.
        for _ in range(3):
            last = Session(self.port + members[-1])
            last.do("connect", timeout_ms=10_000)
            last.do("close")
        time.sleep(1)
        self.archive(out, *map(str, members), *more)
        (out / "read.txt").write_text("\n".join(lines) + "\n", encoding="utf-8")

    def archive(self, out: Path, *names: str) -> None:
        """Kills the servers, and packs these directories."""
        self.stop()
        out.mkdir()
        # Log files are nearly all zeros.
        for file in self.data.glob("*/log/*"):
            subprocess.run(["fallocate", "--dig-holes", file], check=True)
        pack(out / "members.tar.gz", self.data, *names)


def pack(archive: Path, folder: Path, *names: str) -> None:
    flags = ["--sparse", "--owner=0", "--group=0", "--numeric-owner"]
    subprocess.run(["tar", *flags, "-C", folder, "-czf", archive, *names], check=True)


def ordinary(cluster: Cluster, out: Path) -> None:
    """Three members restart and take a snapshot; a fourth joins, and the third leaves."""
    peers = cluster.peers()
    compacting = ["--compact-entries", "60", "--keep-entries", "5"]
    for member in (1, 2, 3):
        cluster.start(member, *peers)
    time.sleep(3)
    session = cluster.session()
    first_half(session)
    cluster.run("export", "--auth", f"digest:{ANN}", "-o", out / "export.jsonl")
    # Several parts of a snapshot, and next to nothing when packed.
    session.do("create", path="/long", data=text("otter " * 100_000))
    # Only what is known to be committed is in the snapshot that a member takes when it restarts.
    session.do("set", path="/versions", data=text("last"))

    cluster.stop(signal.SIGTERM)
    for member in (1, 2, 3):
        cluster.start(member, *peers, *compacting)
    time.sleep(3)
    silent = Session(cluster.port + 2)
    silent.do("connect", timeout_ms=4_000)
    silent.do("create", path="/expired", mode="ephemeral")
    silent.stream.close()
    time.sleep(6)
    cluster.add(4, *compacting)
    cluster.run("cluster", "remove", "3")
    time.sleep(2)
    session = cluster.session()
    second_half(session)
    time.sleep(2)
    cluster.run("backup", cluster.data / "cluster.backup")
    pack(out / "backup.tar.gz", cluster.data, "cluster.backup")
    cluster.keep(session, [1, 2, 4], out / "ordinary")


def restored(cluster: Cluster, out: Path, source: Cluster) -> None:
    """The backup becomes a cluster of three, whose leader is killed and restarted under the flight recorder."""
    backup = source.data / "cluster.backup"
    subprocess.run([cluster.binary, "restore", backup, "--id", "1", "--data", cluster.data / "1"], check=True)
    cluster.start(1)
    cluster.add(2)
    cluster.add(3)
    session = cluster.session()
    session.do("create", path="/restored", data=text("0"))
    # Members exchange a digest every 256 entries.
    for number in range(300):
        session.do("set", path="/restored", data=text(str(number)))
    time.sleep(1)
    cluster.servers[1].kill()
    cluster.servers[1].wait()
    time.sleep(2)
    cluster.run("flight", "save", cluster.data / "incident.flight", "--with-data", at=2)
    pack(out / "flight.tar.gz", cluster.data, "incident.flight")
    cluster.start(1)
    time.sleep(2)
    cluster.keep(cluster.session(), [1, 2, 3], out / "restored")


def provisional(cluster: Cluster, out: Path, source: Cluster) -> None:
    """Member 1 was restored and waits for a majority; servers 2 and 3 wait to be added."""
    backup = source.data / "cluster.backup"
    subprocess.run([cluster.binary, "restore", backup, "--id", "1", "--data", cluster.data / "1"], check=True)
    for member in (1, 2, 3):
        cluster.start(member, *cluster.peers())
    time.sleep(5)
    cluster.archive(out / "provisional", "1", "2", "3")


def swapped(cluster: Cluster, out: Path) -> None:
    """Three servers start in place of an ensemble of ZooKeeper 3.4."""
    files = Path(__file__).parent / "../zookeeper/migration/files/3.4.14"
    servers = "".join(f"server.{member}={cluster.http(member)}:{cluster.port + 50 + member}\n" for member in (1, 2, 3))
    for member in (1, 2, 3):
        home = cluster.data / f"zookeeper/{member}"
        shutil.copytree(files, home / "version-2", ignore=shutil.ignore_patterns("*.jsonl"))
        (home / "myid").write_text(f"{member}\n")
        settings = f"dataDir=zookeeper/{member}\nadmin.enableServer=false\n4lw.commands.whitelist=*\n"
        (home / "zoo.cfg").write_text(settings + servers)
        cluster.start(member, f"--zoo-cfg=zookeeper/{member}/zoo.cfg", f"--super-digest={ANN_DIGEST}")
    # The imported session expires meanwhile.
    time.sleep(25)
    cluster.keep(cluster.session(), [1, 2, 3], out / "swapped", "zookeeper")


def pending(cluster: Cluster, out: Path) -> None:
    """Learner 4 is down and is to be promoted, voter 1 is to be removed, and the owner of /revoked was ended."""
    for member in (1, 2, 3):
        cluster.start(member, *cluster.peers())
    cluster.start(4, "--join")
    time.sleep(5)
    cluster.run("cluster", "add", "4", f"ws://{cluster.http(4)}", "--learner")
    cluster.servers[4].kill()
    cluster.session().do("create", path="/revoked", mode="ephemeral")
    revoked, cluster.credentials = cluster.credentials, {}
    cluster.run("cluster", "end-session", revoked["session"])
    time.sleep(6)
    for change in (["promote", "4"], ["remove", "1"]):
        subprocess.run(["timeout", "3", cluster.binary, "--server", cluster.http(1), "cluster", *change], check=False)
    cluster.keep(cluster.session(), [1, 2, 3], out / "pending", "4")
    (out / "pending/revoked.json").write_text(json.dumps(revoked) + "\n")


def promoting(cluster: Cluster, out: Path) -> None:
    """In the cluster that 0.1.2 restored, at feature level 3, learner 4 is down and is to be promoted."""
    cluster.port = 29_100
    fixture = Path(__file__).parent / "0.1.2/restored/members.tar.gz"
    subprocess.run(["tar", "-xzf", fixture, "-C", cluster.data], check=True)
    cluster.start(1)
    for member in (2, 3, 4):
        cluster.start(member, "--join")
    time.sleep(5)
    cluster.run("cluster", "add", "4", f"ws://{cluster.http(4)}", "--learner")
    cluster.servers[4].kill()
    session = cluster.session()
    # At this level, the leader would give up after a minute.
    with subprocess.Popen([cluster.binary, "--server", cluster.http(1), "cluster", "promote", "4"]) as command:
        time.sleep(3)
        cluster.keep(session, [1, 2, 3], out / "promoting", "4")
        command.kill()


def stopped(cluster: Cluster, out: Path, source: Cluster) -> None:
    """Directories that serve nothing, each named after its state."""
    cluster.start(1, *cluster.peers())
    time.sleep(2)
    cluster.stop()
    (cluster.data / "1").rename(cluster.data / "forming")

    shutil.copytree(source.data / "3", cluster.data / "removed")
    shutil.copytree(source.data / "1", cluster.data / "recovering")
    # The identity fits into this limit, and a snapshot does not.
    limited = ["prlimit", "--fsize=8192", "--core=0", cluster.binary]
    backup = str(source.data / "cluster.backup")
    for words in (["restore", backup, "--data=filling"], ["recover", "--force", "--data=recovering"]):
        assert subprocess.run([*limited, *words, "--id=1"], cwd=cluster.data, capture_output=True, check=False).returncode

    cluster.start(1)
    time.sleep(2)
    cluster.add(2)
    cluster.add(3)
    cluster.stop()
    shutil.rmtree(cluster.data / "1")
    cluster.start(1)
    time.sleep(3)
    cluster.run("create", "/stray")
    for member in (2, 3):
        cluster.start(member, "--join")
    cluster.wait_for_record("yielded")
    cluster.stop()
    (cluster.data / "1").rename(cluster.data / "yielded")
    cluster.archive(out / "stopped", "forming", "removed", "filling", "recovering", "yielded")


def copied(cluster: Cluster, out: Path) -> None:
    """Member 3 was put back from an image and knows that it is an old copy. Then member 1 was recovered."""
    (cluster.data / "secret").write_text("the secret of these members")
    flags = [*cluster.peers(), "--member-secret=@secret"]
    for member in (1, 2, 3):
        cluster.start(member, *flags)
    time.sleep(5)
    cluster.run("create", "/earlier")
    time.sleep(1)
    servers.kill(cluster.servers[3])
    shutil.copytree(cluster.data / "3", cluster.data / "image")
    cluster.start(3, *flags)
    time.sleep(5)
    cluster.run("create", "/later", at=3)
    # Members share what was acknowledged in their pings.
    time.sleep(3)
    servers.kill(cluster.servers[3])
    shutil.rmtree(cluster.data / "3")
    (cluster.data / "image").rename(cluster.data / "3")
    cluster.start(3, *flags)
    cluster.wait_for_record("forgotten", member=3)
    cluster.stop()
    subprocess.run([cluster.binary, "recover", "--data=1"], cwd=cluster.data, check=True)
    cluster.archive(out / "copied", "1", "3", "secret")


def queue(cluster: Cluster, out: Path) -> None:
    """One job was finished and one set aside. A worker was killed at the third, and the fourth waits."""
    for member in (1, 2, 3):
        cluster.start(member, *cluster.peers())
    time.sleep(5)
    for job in ("finished", "bad", "held", "waiting"):
        cluster.run("queue", "put", "/jobs", job)
    take = [cluster.binary, "--server", cluster.http(1), "queue", "take", "/jobs"]
    subprocess.run([*take, "--", "true"], check=True)
    subprocess.run([*take, "--set-aside", "--", "false"], check=False)
    # Its session outlasts the tests, and with it the claim and the receipt.
    subprocess.run([*take, "--session-timeout=1h", "--", "sh", "-c", "kill -KILL $PPID"], check=False)
    cluster.keep(cluster.session(), [1, 2, 3], out / "queue")


def marked(cluster: Cluster, out: Path) -> None:
    """Both the snapshot and the log have HTTP writes and silent sessions. The members have settings files."""

    def put(value: str, **headers: str) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(cluster.http(2))
        connection.request("PUT", "/api/v1/znodes/http", value, headers)
        return connection.getresponse()

    def mark_sessions(leader: int) -> None:
        """A new leader marks the sessions that it has not heard from."""
        cluster.run("cluster", "transfer", str(leader))
        time.sleep(3)

    for member in (1, 2, 3):
        (cluster.data / f"{member}.toml").write_text("compact-entries = 60\nkeep-entries = 5\n")
        cluster.start(member, *cluster.peers(), f"--config={member}.toml")
    time.sleep(5)
    mark_sessions(1)
    cluster.session().do("create", path="/silent", mode="ephemeral")
    cluster.credentials = {}
    session = cluster.session()
    # More replies than a session kept below level 6.
    for number in range(1, 41):
        session.do("create", path="/reply-", mode="persistent_sequential", number=number)
    session.stream.close()
    mark_sessions(2)
    for number in range(20):
        tag = put(str(number)).headers["ETag"]
    time.sleep(2)

    assert [put(value, **{"If-Match": tag}).status for value in ("current", "stale")] == [200, 412]
    session = cluster.session()
    mark_sessions(3)
    cluster.keep(session, [1, 2, 3], out / "marked", *(file.name for file in cluster.data.glob("*.toml*")))


def service(cluster: Cluster, out: Path, classpath: str) -> None:
    """Like `saved`, for the packaged service. The cluster's folder stands for the machine's root."""
    deploy, settings = Path(__file__).parent / "../../deploy", "etc/otterkeeper/otterkeeper.toml"
    unit = (deploy / "otterkeeper.service").read_text().replace(" /etc/", f" {cluster.data}/etc/")
    sample = (deploy / "otterkeeper.toml").read_text()
    files = {
        "usr/lib/systemd/system/otterkeeper.service": unit.replace("User=otterkeeper", f"User={getpass.getuser()}"),
        "usr/share/otterkeeper/otterkeeper.toml": sample,
        settings: sample,
        "secret": "the secret of these members",
    }
    for name, content in files.items():
        (cluster.data / name).parent.mkdir(parents=True, exist_ok=True)
        (cluster.data / name).write_text(content)
    check_and_save(cluster, classpath, f"--save={cluster.data / settings}", "--member-secret=@secret")
    pack(out / "service.tar.gz", cluster.data, "etc", "var", "zookeeper")


def saved(cluster: Cluster, out: Path, classpath: str) -> None:
    check_and_save(cluster, classpath, "--save=otterkeeper.toml")
    pack(out / "saved.tar.gz", cluster.data, *sorted(os.listdir(cluster.data)))


def check_and_save(cluster: Cluster, classpath: str, *save: str) -> None:
    """The check observes a running ZooKeeper, and saves settings that only Java's command line has."""
    home, client = cluster.data / "zookeeper", cluster.port + 101
    home.mkdir()
    settings = "clientPortAddress=127.0.0.1\nadmin.enableServer=false\nmaxSessionTimeout=50000"
    (home / "zoo.cfg").write_text(f"{settings}\ndataDir={home}\nclientPort={client}\n")
    flags = ["-Djute.maxbuffer=4096", "-Dzookeeper.4lw.commands.whitelist=ruok,srvr", "-Dzookeeper.preAllocSize=1"]
    flags.append(f"-Dzookeeper.DigestAuthenticationProvider.superDigest={ANN_DIGEST}")
    zookeeper = servers.start(["java", *flags, "-cp", classpath, servers.ZOOKEEPER, home / "zoo.cfg"])
    shell = ["org.apache.zookeeper.ZooKeeperMain", "-server", f"127.0.0.1:{client}", "-waitforconnection"]
    script = "create /app kept\ncreate /secret hidden ip:10.0.0.1:cdrwa\nquit\n"
    subprocess.run(["java", "-cp", classpath, *shell], input=script, text=True, check=True)
    check = [cluster.binary, "serve", "--check", f"--zoo-cfg={home}/zoo.cfg", f"--listen={cluster.http(1)}"]
    subprocess.run([*check, *save], cwd=cluster.data, check=True)
    servers.kill(zookeeper)
    (home / "zoo.cfg").unlink()


def forward(port: int, to: int) -> None:
    """Forwards connections until its process is killed."""
    listener = socket.create_server(("127.0.0.1", port))
    while True:
        threading.Thread(target=relay, args=(listener.accept()[0], ("127.0.0.1", to))).start()


def mirrored(cluster: Cluster, out: Path, classpath: str) -> None:
    """A mirror copies ZooKeeper, gains two members, follows more changes, and takes over."""
    client, peer, election, closed = (cluster.port + offset for offset in (50, 51, 52, 53))
    home = cluster.data / "zookeeper"
    home.mkdir()
    (home / "myid").write_text("1\n")
    server = f"server.1=127.0.0.1:{peer}:{election};127.0.0.1"
    settings = "tickTime=500\ninitLimit=20\nsyncLimit=10\nstandaloneEnabled=false\nadmin.enableServer=false"
    (home / "zoo.cfg").write_text(f"{settings}\ndataDir={home}\n{server}:{client}\n")
    # A mirror takes over once it has seen the client port close, so it is told of one that can be closed.
    stand_in = multiprocessing.Process(target=forward, args=(closed, client), daemon=True)
    stand_in.start()
    disk = cluster.data / "disk"
    os.environ["OTTERKEEPER_DISK"] = str(disk)
    java = ["java", "-Dzookeeper.extendedTypesEnabled=true", "-cp", classpath]

    def shell(*commands: str) -> None:
        words = [*java, "org.apache.zookeeper.ZooKeeperMain", "-server", f"127.0.0.1:{client}", "-waitforconnection"]
        script = "\n".join([f"addauth digest {ANN}", *commands, "quit", ""])
        subprocess.run(words, input=script, text=True, check=True)

    def start() -> None:
        source = [f"--from={home}/zoo.cfg", f"--client-address=1=127.0.0.1:{closed}"]
        cluster.start(1, *source, *cluster.peers(), command="mirror")
        cluster.start(2, *cluster.peers())
        cluster.start(3, *cluster.peers())
        time.sleep(10)

    servers.start([*java, servers.ZOOKEEPER, home / "zoo.cfg"])
    shell(
        *("create /app copied", "create /app/null", "create /app/gone x", "set /app changed", "setquota -N 100 /app"),
        *("create /secret mine auth::cdrwa", "create -c /container", "create /container/child"),
        *(f"create -t {DECADES} /ttl decades", "create /queue", *["create -s /queue/job-"] * 3),
    )
    start()
    cluster.archive(out / "mirroring", "1", "2", "3")
    start()
    shell(
        *("create /followed later", "set /app again", "delete /app/gone", "create -s /queue/job-"),
        *("setAcl /followed world:anyone:r", "create -e /ephemeral"),
    )
    stand_in.kill()
    disk.write_text("slow 100")
    with subprocess.Popen([cluster.binary, "--server", cluster.http(1), "cluster", "take-over"]) as command:
        cluster.wait_for_record("switching")
        command.kill()
    cluster.archive(out / "switching", "1", "2", "3")
    disk.unlink()
    start()
    cluster.wait_for_record("taken_over")
    # The imported sessions expire meanwhile.
    time.sleep(20)
    session = cluster.session()
    session.do("create", path="/taken-over", mode="ephemeral")
    cluster.keep(session, [1, 2, 3], out / "mirrored")


def main() -> None:
    binary, out, port, classpath = os.path.abspath(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]), sys.argv[4]
    # Backups and flight recordings are for administrators. Servers and commands both read this variable.
    os.environ["OTTERKEEPER_ADMIN_TOKEN"] = "the token of these fixtures"
    clusters: dict[str, Cluster] = {}
    makers: dict[str, Callable[[Cluster], None]] = {
        "ordinary": lambda it: ordinary(it, out),
        "restored": lambda it: restored(it, out, clusters["ordinary"]),
        "mirrored": lambda it: mirrored(it, out, classpath),
        "provisional": lambda it: provisional(it, out, clusters["ordinary"]),
        "swapped": lambda it: swapped(it, out),
        "pending": lambda it: pending(it, out),
        "promoting": lambda cluster: promoting(cluster, out),
        "stopped": lambda it: stopped(it, out, clusters["ordinary"]),
        "copied": lambda it: copied(it, out),
        "saved": lambda it: saved(it, out, classpath),
        "queue": lambda it: queue(it, out),
        "marked": lambda cluster: marked(cluster, out),
        "service": lambda it: service(it, out, classpath),
    }
    with tempfile.TemporaryDirectory() as folder:
        try:
            for place, name in enumerate(sys.argv[5:] or makers):
                clusters[name] = Cluster(binary, Path(folder, name), port + 200 * place)
                makers[name](clusters[name])
        finally:
            for cluster in clusters.values():
                cluster.stop()


if __name__ == "__main__":
    main()
