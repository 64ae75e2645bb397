"""Swaps every deployment in `table.py`, or those that are named (docs/testing.md#the-swap).

With OTTERKEEPER_ZOOKEEPER, each runs on ZooKeeper first; otherwise its recording stands in.
Each row gets its own file system and loopback network, so it can use the real paths and ports.
"""

import json
import lzma
import os
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
RECORDINGS = HERE / "recordings.json.xz"
JARS = os.environ.get("OTTERKEEPER_ZOOKEEPER")
sys.path.append(str(HERE.parents[1] / "security/logins"))

from deployment import ENVIRONMENT  # noqa: E402
from table import ROWS  # noqa: E402


def sandboxed(arguments, stdin=""):
    system = [
        "/usr",
        "/bin",
        "/lib",
        "/lib64",
        "/etc/alternatives",
        "/etc/ssl",
        "/etc/hosts",
        "/etc/passwd",
    ]
    mounts = {it: it for it in [*system, *Path("/etc").glob("java*"), sys.base_prefix]}
    mounts |= {
        HERE.parents[1]: "/tests",
        os.environ["OTTERKEEPER_BIN"]: "/otterkeeper",
        JARS or "/jars": "/jars",
        Path(JARS or "/jars").with_name("3.4.14"): "/jars-3.4.14",
    }
    command = "bwrap --unshare-net --unshare-pid --die-with-parent --proc /proc --dev /dev".split()
    command += "--dir /tmp --dir /var/tmp --chdir /".split()
    for source, target in mounts.items():
        command += ["--ro-bind-try", source, target]
    env = ENVIRONMENT | {"PYTHONPATH": "/tests/python:/tests/security/logins"}
    return subprocess.run(
        command + arguments, input=stdin, env=env, capture_output=True, text=True, timeout=300
    )


def attempt(row, recordings, pki):
    """Returns the row's outcome, and updates its recording."""
    setup = repr((row.cfg, row.layout, row.env, row.files, row.servers, row.restart, row.extras))
    setup += row.flags + row.version
    python = os.path.realpath(sys.executable)
    command = ["--ro-bind", pki, "/made", python, "-B", "/tests/zookeeper/deployments/trial.py", row.name]
    old = recordings.get(row.name, {})
    if JARS:
        done = sandboxed([*command, "record"])
        if done.stdout:
            recordings[row.name] = json.loads(done.stdout) | {"setup": setup}
    else:
        assert old.get("setup") == setup, f"{row.name} has changed: record it again"
        done = sandboxed(command, json.dumps(old))
    if done.returncode:
        print(f"{row.name}: {done.stderr}", flush=True)
        return "failed"
    return "refused" if row.refusal or row.losses else "announced" if row.differs or row.prints else "same"


def main(names):
    recordings = json.loads(lzma.decompress(RECORDINGS.read_bytes()))
    with tempfile.TemporaryDirectory() as pki, ThreadPoolExecutor(3) as pool:
        made = sandboxed(
            ["--bind", pki, "/pki", "--chdir", "/pki", "bash", "/tests/zookeeper/deployments/pki.sh"]
        )
        assert made.returncode == 0, made.stderr
        outcomes = Counter(pool.map(lambda it: attempt(ROWS[it], recordings, pki), names or ROWS))
    if JARS and os.environ.get("OTTERKEEPER_REWRITE"):
        kept = {name: recordings[name] for name in ROWS if name in recordings}
        RECORDINGS.write_bytes(lzma.compress(json.dumps(kept, indent=1).encode()))
    print("* swaps:", ", ".join(f"{count} {kind}" for kind, count in outcomes.most_common()))
    return "failed" in outcomes


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
