"""A deployment of ZooKeeper: its files and variables, and how each launcher starts it."""

import os
import re
import shlex
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from servers import ZOOKEEPER, kill, start

# The AdminServer's libraries, from Debian's packages.
LIBRARIES = [
    *(f"jetty9-{part}" for part in "http io security server servlet util util-ajax".split()),
    *"servlet-api jackson-annotations jackson-core jackson-databind".split(),
]
BASE = "tickTime=2000\ninitLimit=10\nsyncLimit=5\nadmin.enableServer=false\n"
ENVIRONMENT = {
    "PATH": "/usr/bin:/usr/sbin:/bin",
    "LANG": "C.UTF-8",
    "KRB5_CONFIG": "/pki/krb5.conf",
}

# Where each layout has its settings and data, and what its launcher runs. `J` stands for Java.
LAYOUTS = {
    "apache": (
        "/zk/conf/zoo.cfg",
        "/zk/data",
        "ZOOBINDIR=/zk/bin ZOOCFGDIR=/zk/conf; for f in /zk/conf/{zookeeper-env.sh,java.env}; "
        "do [ ! -f $f ] || . $f; done; J $SERVER_JVMFLAGS $JVMFLAGS",
    ),
    "debian": (
        "/etc/zookeeper/conf/zoo.cfg",
        "/var/lib/zookeeper",
        ". /etc/zookeeper/conf/environment; . /etc/default/zookeeper; J $JAVA_OPTS",
    ),
    "kafka": ("/kafka/config/zookeeper.properties", "/tmp/zookeeper", "J $KAFKA_OPTS $EXTRA_ARGS"),
    "official": ("/conf/zoo.cfg", "/data", "J $SERVER_JVMFLAGS $JVMFLAGS"),
    "bitnami": ("/conf/zoo.cfg", "/bitnami/zookeeper/data", "J $JVMFLAGS"),
}


@dataclass
class Row:
    name: str
    cfg: str = ""  # `{id}` stands for the server's ID.
    layout: str = "apache"
    env: dict = field(default_factory=dict)
    files: dict = field(default_factory=dict)
    servers: int = 1
    # Whether ZooKeeper is restarted "before" or "after" it gets its znodes.
    restart: str = ""
    # Further clients and probes, by their names in `clients.py`.
    extras: str = ""
    # A command that changes the machine once ZooKeeper has stopped, or while it still runs.
    mishap: str = ""
    is_live: bool = False
    # What both refusals must say, and the remedy: a command, or flags for the server.
    refusal: str = ""
    remedy: str = ""
    # The observations that will differ, and the words in which `--check` must announce each.
    differs: dict = field(default_factory=dict)
    logs: tuple = ()
    # Differences that `--check` must announce, although no probe observes them.
    prints: tuple = ()
    administrator: str = ""
    # What the launcher puts on Java's command line, where no file or variable shows it.
    flags: str = ""
    version: str = ""
    # The settings that `--check` must name before `--save` carries them over.
    losses: str = ""
    # Flags of the operator, and the losses that each must cause.
    overrides: dict = field(default_factory=dict)
    # Whether it starts from saved settings, without ZooKeeper's files and variables.
    saves: bool = False
    # How a start without saved settings must fail in a new container.
    unsaved: str = ""


def write(path, text):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text, "utf-8", "surrogateescape")


def shell(command):
    done = subprocess.run(
        ["bash", "-ec", command], env=ENVIRONMENT, capture_output=True, timeout=120
    )
    assert done.returncode == 0, done


def image_cfg(layout, env):
    """The file that an image's entry point would write."""
    if layout == "official":
        servers = env.get("ZOO_SERVERS", "server.1=localhost:2888:3888;2181")
        lines = ["dataLogDir=/datalog", *servers.split(), *env.get("ZOO_CFG_EXTRA", "").split()]
        lines += [f"clientPort={env.get('ZOO_PORT', 2181)}"] * (";" not in servers)
        lines.append("standaloneEnabled=" + env.get("ZOO_STANDALONE_ENABLED", "true"))
    else:
        lines = ["clientPort=2181", "maxSessionTimeout=40000", "4lw.commands.whitelist=srvr, mntr"]
    return BASE + "\n".join([f"dataDir={LAYOUTS[layout][1]}", "admin.enableServer=true", *lines])


class Server:
    def __init__(self, row, number):
        self.row = row
        self.env, self.process = ENVIRONMENT | row.env, None
        self.port, self.output = 2180 + number, Path(f"/tmp/{number}.log")
        self.cfg, data, self.launcher = LAYOUTS[row.layout]
        if number > 1:
            self.cfg, data = f"{self.cfg}{number}", f"{data}{number}"
        if row.layout in ("official", "bitnami"):
            # It lives in the old container, so the new one does not see it.
            self.old_cfg, text = "/old/zoo.cfg", image_cfg(row.layout, row.env)
        else:
            self.old_cfg, text = self.cfg, f"{BASE}dataDir={data}\nclientPort={self.port}\n"
        if row.version:
            text = re.sub(r"admin.enableServer=.*\n", "", text)
        if row.saves:
            self.new_cfg, self.cfg = self.cfg, self.old_cfg
        for other in range(1, row.servers + 1) if row.servers > 1 else ():
            text += f"server.{other}=127.0.0.{other + 1}:2888:3888\n"
        write(self.old_cfg, text + row.cfg.replace("{id}", str(number)) + "\n")
        write(f"{data}/myid", f"{number}\n")

    def start_zookeeper(self):
        own = f"/jars-{self.row.version}/*" if self.row.version else "/jars/*"
        jars = ":".join([own, *(f"/usr/share/java/{name}.jar" for name in LIBRARIES)])
        java = f"exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dzookeeper.preAllocSize=8 -cp '{jars}' "
        self.launch(java)

    def launch(self, java, **options):
        line = f"{self.launcher.replace('J ', java)} {self.row.flags} {ZOOKEEPER} {self.old_cfg}"
        self.start(["bash", "-c", line], **options)

    def command(self, flags):
        source = "--config" if self.cfg.endswith(".toml") else "--zoo-cfg"
        return ["/otterkeeper", "serve", source, self.cfg, *shlex.split(flags)]

    def run(self, flags):
        done = subprocess.run(self.command(flags), env=self.env, capture_output=True, timeout=60)
        return done.returncode, os.fsdecode(done.stdout + done.stderr)

    def start(self, command, **options):
        self.output.unlink(missing_ok=True)
        self.process = start(command, self.output, env=self.env, **options)

    def stop(self):
        kill(self.process)
