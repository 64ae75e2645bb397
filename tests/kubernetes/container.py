"""Runs a pod's command as a process, with its variables, mounts and host names.

Bubblewrap supplies the mounts. All pods share the loopback interface, so the one change to a
pod is that it listens on its own 127.x.y.z instead of 0.0.0.0.
"""

import base64
import http.client
import ipaddress
import itertools
import json
import os
import random
import re
import subprocess
import tempfile
import time
from contextlib import closing, suppress
from pathlib import Path

from servers import start

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/helm/otterkeeper"
SERVER = os.environ["OTTERKEEPER_BIN"]
# The tag of the image that has the last release's server.
RELEASE = "0.2.0"
SUBNET = random.randrange(16, 250)
ADDRESSES = (f"127.{SUBNET}.{number // 250}.{number % 250 + 1}" for number in itertools.count())


def run(*command, stdin=None, fails=False, env=None):
    """Returns the output, which includes the errors if the command is meant to fail."""
    done = subprocess.run(
        command, input=stdin, env=env, capture_output=True, text=True, timeout=400
    )
    assert bool(done.returncode) == fails, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout + done.stderr if fails else done.stdout


def disguised(address: str) -> str:
    """A spelling that the server does not take for loopback, where it would found a cluster by itself."""
    return str(int(ipaddress.ip_address(address)))


def wait_until(what, condition):
    deadline = time.monotonic() + 150
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.2)
    return result


def get(address, port, path, headers=None):
    """The body of a successful reply, or None."""
    with suppress(OSError), closing(http.client.HTTPConnection(address, port, timeout=1)) as link:
        link.request("GET", path, headers=headers or {})
        reply = link.getresponse()
        return reply.read().decode() if reply.status == 200 else None


def certificates(folder, name, hosts=None):
    """The files of a TLS Secret, with the host names that the manual asks for."""
    hosts = hosts or [name] + [f"{name}-{pod}.{name}-members" for pod in range(7)]
    run(SERVER, "certificate", "authority", folder)
    run(SERVER, "certificate", "issue", folder, "tls", *hosts)
    files = {"tls.crt": "tls.pem", "tls.key": "tls-key.pem", "ca.crt": "authority.pem"}
    return {key: folder / file for key, file in files.items()}


class Node:
    """Holds the volumes and DNS. `find(kind, name)` returns an object of the API, or None."""

    def __init__(self, folder, find):
        self.folder, self.find = folder, find
        (folder / "etc").mkdir(parents=True)
        # Unknown names must not reach a real resolver.
        (folder / "etc/nsswitch.conf").write_text("hosts: files\n")

    def publish(self, hosts):
        fresh = self.folder / "etc/hosts.new"
        fresh.write_text("".join(f"{address} {name}\n" for name, address in hosts.items()))
        fresh.rename(self.folder / "etc/hosts")

    def secret(self, name):
        data = self.find("secrets", name)["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def claim(self, name):
        folder = self.folder / self.find("persistentvolumeclaims", name)["metadata"]["uid"]
        folder.mkdir(exist_ok=True)
        return folder

    def volume(self, volume):
        if claim := volume.get("persistentVolumeClaim"):
            return self.claim(claim["claimName"])
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        if "secret" in volume and self.find("secrets", volume["secret"]["secretName"]):
            for key, value in self.secret(volume["secret"]["secretName"]).items():
                (folder / key).write_text(value)
        return folder


class Container:
    def __init__(self, node, pod, address):
        [self.spec] = pod["spec"]["containers"]
        self.node, self.pod, self.address = node, pod, address
        self.log = node.folder / f"{pod['metadata']['name']}.log"
        self.env = {"PATH": "/image:/usr/bin:/bin", "HOSTNAME": pod["metadata"]["name"]}
        for source in self.spec.get("envFrom", []):
            self.env |= (node.find("configmaps", source["configMapRef"]["name"]) or {"data": {}})["data"]
        for variable in self.spec.get("env", []):
            if (value := self.value_of(variable)) is not None:
                self.env[variable["name"]] = value.replace("0.0.0.0", disguised(address)).replace("[::]", "[::1%1]")
        self.sandbox = self.mount()
        command = [self.expand(it) for it in self.spec["command"] + self.spec.get("args", [])]
        reader, writer = os.pipe()
        command = [*self.sandbox, "--info-fd", str(writer), *command]
        self.process = start(command, self.log, env=self.env, pass_fds=[writer])
        os.close(writer)
        with open(reader) as info:
            self.pid = json.load(info)["child-pid"]

    def expand(self, text):
        """Replaces $(NAME) and $$, as Kubernetes does."""
        return re.sub(
            r"\$\$|\$\((\w+)\)", lambda it: self.env.get(it[1], it[0]) if it[1] else "$", text
        )

    def value_of(self, variable):
        if "value" in variable:
            return self.expand(variable["value"])
        [(kind, source)] = variable["valueFrom"].items()
        if kind == "fieldRef":
            return self.pod["metadata"][source["fieldPath"].removeprefix("metadata.")]
        if kind == "secretKeyRef":
            return self.node.secret(source["name"])[source["key"]]
        found = self.node.find("configmaps", source["name"])
        data = found["data"] if found else {}
        return data.get(source["key"]) if source.get("optional") else data[source["key"]]

    def mount(self):
        is_release = self.spec["image"].endswith(f":{RELEASE}")
        program = os.environ["OTTERKEEPER_RELEASE"] if is_release else SERVER
        command = "bwrap --die-with-parent --proc /proc --dev /dev --chdir /".split()
        for folder in ["/usr", "/bin", "/lib", "/lib64"]:
            command += ["--ro-bind-try", folder, folder]
        command += ["--ro-bind", program, "/image/otterkeeper"]
        command += ["--ro-bind", self.node.folder / "etc", "/etc"]
        if self.spec["image"] == "zookeeper":
            command += ["--ro-bind", os.environ["OTTERKEEPER_ZOOKEEPER"], "/jars"]
            for folder in [Path("/etc/alternatives"), *Path("/etc").glob("java*")]:
                (self.node.folder / "etc" / folder.name).mkdir(exist_ok=True)
                command += ["--ro-bind", folder, folder]
        volumes = {it["name"]: it for it in self.pod["spec"]["volumes"]}
        for mount in self.spec["volumeMounts"]:
            flag = "--ro-bind" if mount.get("readOnly") else "--bind"
            command += [flag, self.node.volume(volumes[mount["name"]]), mount["mountPath"]]
        return [*command, "--remount-ro", "/"]

    def port(self, name):
        return next(it["containerPort"] for it in self.spec["ports"] if it["name"] == name)

    def probe(self, kind):
        if action := self.spec[kind].get("exec"):
            command = [*self.sandbox, *action["command"]]
            return subprocess.run(command, env=self.env, capture_output=True).returncode == 0
        request = self.spec[kind]["httpGet"]
        return get(self.address, self.port(request["port"]), request["path"]) is not None

    def exec(self, command, fails=False):
        return run(*self.sandbox, "sh", "-c", command, env=self.env, fails=fails)

    def stop(self, signal):
        if self.process.poll() is None:
            with suppress(ProcessLookupError):
                os.kill(self.pid, signal)
        self.process.wait(30)
