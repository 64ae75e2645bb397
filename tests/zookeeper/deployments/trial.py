"""One row, inside its sandbox: `trial.py NAME record` prints ZooKeeper's recording, and
`trial.py NAME` reads one. Both then swap, compare, and fail unless the row's outcome holds."""

import base64
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

import clients
from deployment import ENVIRONMENT, Server, shell, write
from table import ROWS

ROOTS = ("/zk", "/var", "/tmp/zookeeper", "/data", "/datalog", "/bitnami")


def wait_until(is_done, servers):
    deadline = time.monotonic() + 60
    while not is_done():
        is_alive = all(it.process.poll() is None for it in servers)
        assert is_alive and time.monotonic() < deadline, [
            it.output.read_text()[-900:] for it in servers
        ]
        time.sleep(0.05)


def serving(servers):
    return sum("Mode:" in clients.word(it.port, "srvr") for it in servers)


def start_zookeeper(row, servers):
    # The last server wins the first election, so the clients' server follows.
    for server in servers:
        server.start_zookeeper()
    wait_until(lambda: serving(servers) >= len(servers) - ("leaderServes" in row.cfg), servers)
    if "secureClientPort" in row.cfg:
        wait_until(lambda: clients.works(lambda: clients.secure("issued")().close()), servers)


def stop(servers):
    for server in servers:
        server.stop()


def survives_pause(servers):
    """Whether a client keeps its connection while the other server stands still."""
    with clients.owner() as session:
        servers[1].process.send_signal(signal.SIGSTOP)
        time.sleep(12)
        servers[1].process.send_signal(signal.SIGCONT)
        survives = clients.works(session.on, clients.CHILDREN, "/", bytes(1))
    wait_until(lambda: serving(servers) == len(servers), servers)
    return survives


def observe(row, servers):
    seen = clients.observe(row.extras.split())
    return seen | ({"pause": survives_pause(servers)} if "pause" in row.extras else {})


def record(row, servers):
    """Leaves ZooKeeper running."""
    start_zookeeper(row, servers)
    if row.restart == "before":
        stop(servers)
        start_zookeeper(row, servers)
    clients.fill(row.version)
    seen = observe(row, servers) | {
        "tree": clients.tree(),
        "serving": serving(servers),
    }
    if row.restart == "after":
        stop(servers)
        start_zookeeper(row, servers)
    ports = clients.sockets()
    # Only the leader opens the quorum port. All servers have the election port, on the same hosts.
    if 3888 in ports:
        ports[2888] = ports.pop(3888)
    seen |= {f"port {port}": hosts for port, hosts in ports.items()}
    answers = [clients.word(it.port, "srvr") for it in servers]
    time.sleep(0.3)  # A follower may log a write after it has applied it.
    paths = [it for root in ROOTS for it in Path(root).glob("**/version-2/*")]
    return {
        "seen": seen,
        "srvr": answers,
        "files": {str(it): base64.b64encode(it.read_bytes()).decode() for it in paths},
    }


def listen(port, hosts):
    if "::1" in hosts:
        return socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)
    return socket.create_server((hosts[0] if len(hosts) == 1 else "", port))


class StandIn:
    """A process with ZooKeeper's command line and ports, which repeats its answer to `srvr`."""

    def __init__(self, server, seen, answer):
        ports = [server.port, *([8080, clients.SECURE_PORT] if server.port == 2181 else [])]
        self.server = server
        self.listeners = [listen(it, seen[f"port {it}"]) for it in ports if f"port {it}" in seen]
        server.launch(
            "exec -a java bash -c 'echo up; read' java ",
            stdin=subprocess.PIPE,
            pass_fds=[it.fileno() for it in self.listeners],
        )
        wait_until(lambda: "up" in server.output.read_text(), [server])
        answers = dict.fromkeys(seen["words"], "an answer") | {"srvr": answer}
        self.thread = threading.Thread(target=clients.works, args=(self.serve, answers), daemon=True)
        self.thread.start()

    def serve(self, answers):
        while True:
            with self.listeners[0].accept()[0] as stream:
                stream.sendall(answers.get(stream.recv(4).decode(), "").encode())

    def stop(self):
        self.server.stop()
        self.listeners[0].shutdown(socket.SHUT_RDWR)
        self.thread.join()
        for listener in self.listeners:
            listener.close()


def replay(recording, servers):
    for path, content in recording["files"].items():
        Path(path).parent.mkdir(parents=True, exist_ok=True)
        Path(path).write_bytes(base64.b64decode(content))
    answers = zip(servers, recording["srvr"], strict=True)
    return [StandIn(it, recording["seen"], answer) for it, answer in answers]


def check(server, flags):
    code, said = server.run(f"{flags} --check")
    assert code == 0 and '"secret"' not in said and ":secret" not in said, said
    assert "--verbose" in flags or (said.count("\n# ") < 15 and "--verbose" not in said), said
    return said


def expect_losses(server, flags, losses):
    code, said = server.run(f"{flags} --check")
    assert code == 2 and f"--accept-loss {losses};" in said and "secret" not in said, said
    assert "accepted loss" in check(server, f"{flags} --accept-loss={losses}")


def save(row, server, flags):
    """Afterwards the server has only the saved settings, as in a new container."""
    file = f"/tmp/{server.port}.toml"
    plan = check(server, f"{flags} --verbose --save={file}")
    assert ":secret" not in Path(file).read_text()
    if row.unsaved:
        server.cfg = server.new_cfg
        code, said = server.run(flags)
        assert code != 0 and row.unsaved in said, said
    server.cfg, server.env = file, ENVIRONMENT
    return plan


def swap(row, servers, old):
    """Follows the manual, and the remedy of a refusal. Returns what `--check` printed."""
    is_live = row.is_live or not row.mishap
    if not is_live:
        stop(old)
    shell(row.mishap)
    flags = "--discovery-ms=0" + " --election-min-ms=1500" * (row.servers > 1)
    if row.refusal:
        for mode in ("--check", ""):
            code, said = servers[0].run(f"{flags} {mode}")
            assert code != 0 and row.refusal in said, (mode, said)
        if row.remedy.startswith("--"):
            assert row.remedy.split("=")[0] in said, said
            flags += " " + row.remedy
        else:
            shell(row.remedy)
    if row.losses:
        expect_losses(servers[0], flags, row.losses)
    if row.saves:
        plan = [save(row, it, flags) for it in servers][0]
    else:
        plan = check(servers[0], f"{flags} --verbose")
    for server in servers:
        check(server, flags)
    for override, losses in row.overrides.items():
        expect_losses(servers[0], f"{flags} {override}", losses)
    assert ("ZooKeeper agrees" if is_live else "no ZooKeeper process") in plan, plan
    assert is_live or "agrees" not in plan, plan
    if is_live:
        stop(old)
    for server in servers:
        server.start(server.command(flags))
    wait_until(lambda: serving(servers) == len(servers), servers)
    return plan


def compare(row, servers, theirs, plan):
    ours = {"tree": clients.tree(), "serving": serving(servers)} | observe(row, servers)
    for port, hosts in clients.sockets().items():
        # The HTTP API is new, and must not let in a client that ZooKeeper kept out.
        if theirs["client anonymous"] == clients.REFUSED and port not in (
            2181,
            clients.SECURE_PORT,
        ):
            assert not clients.is_served(port, "/api/v1/znodes/open", hosts[0]), port
        http = f" on 127.0.0.1:{0 if port > 10_000 else port} for members"
        if not (hosts == ["127.0.0.1"] and http in plan and f"port {port}" not in theirs):
            ours[f"port {port}"] = hosts
    changes = {
        it: (theirs.get(it), ours.get(it)) for it in theirs | ours if theirs.get(it) != ours.get(it)
    }
    assert changes.keys() == row.differs.keys(), changes
    assert all(it in plan for it in (*row.prints, row.administrator)), plan
    announced = [line for line in plan.splitlines() if line.startswith("# will differ")]
    for key, (_, now) in changes.items():
        assert key != "tree", "data differs"
        assert now in (None, clients.REFUSED) or not key.startswith(("client", "port")), (
            f"{key} is new"
        )
        assert any(row.differs[key] in line for line in announced), plan
    wait_until(lambda: all(it in servers[0].output.read_text() for it in row.logs), servers)


def main(name, mode=""):
    row = ROWS[name]
    shell("cp -r /made /pki")
    servers = [Server(row, number + 1) for number in range(row.servers)]
    for path, text in row.files.items():
        write(path, text)
    if "kerberos" in row.extras:
        os.environ.update(ENVIRONMENT, KRB5_CLIENT_KTNAME="/pki/ann.keytab", KRB5CCNAME="MEMORY:")
        subprocess.run("krb5kdc", check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    if mode:
        recording, old = record(row, servers), servers
        print(json.dumps(recording), flush=True)
    else:
        recording = json.load(sys.stdin)
        old = replay(recording, servers)
    compare(row, servers, recording["seen"], swap(row, servers, old))


if __name__ == "__main__":
    main(*sys.argv[1:])
