"""Stands in for the scheduler, the kubelet, DNS and the Service's proxy, in one namespace."""

import random
import select
import signal
import socket
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone

from container import ADDRESSES, Container, Node
from relay import relay


class Pod:
    def __init__(self, api, node, manifest, held):
        self.api, self.node, self.manifest, self.held = api, node, manifest, held
        self.name, self.uid = manifest["metadata"]["name"], manifest["metadata"]["uid"]
        self.address = next(ADDRESSES)
        self.created = time.monotonic()
        self.container = None
        self.is_ready = False
        self.stop_with = None

    def run(self):
        binding = {"metadata": {"name": self.name}, "target": {"name": "node"}}
        self.api("POST", f"pods/{self.name}/binding", binding)
        phase = "Pending"
        while not self.stop_with:
            if phase in ["Pending", "Running"] and self.can_start():
                self.container = Container(self.node, self.manifest, self.address)
                self.report(phase := "Running", False)
                self.watch()
                self.is_ready = False
                self.container.stop(self.stop_with or signal.SIGTERM)
                if self.manifest["spec"]["restartPolicy"] == "Never":
                    phase = "Failed" if self.container.process.returncode else "Succeeded"
                self.report(phase, False)
            time.sleep(0.5)
        options = {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}}
        self.api("DELETE", f"pods/{self.name}", options)

    def can_start(self):
        claims = [it.get("persistentVolumeClaim") for it in self.manifest["spec"]["volumes"]]
        claims = [self.node.find("persistentvolumeclaims", it["claimName"]) for it in claims if it]
        sources = self.manifest["spec"]["containers"][0].get("envFrom", [])
        maps = [it["configMapRef"] for it in sources]
        maps = [self.node.find("configmaps", it["name"]) for it in maps if not it.get("optional")]
        secrets = [it["secret"] for it in self.manifest["spec"]["volumes"] if "secret" in it]
        secrets = [self.node.find("secrets", it["secretName"]) for it in secrets if not it.get("optional")]
        return self.name not in self.held and all(
            it and "deletionTimestamp" not in it["metadata"] for it in claims + maps + secrets
        )

    def watch(self):
        """Runs the probes until the container has exited or must stop."""
        spec, due, failures = self.container.spec, Counter(), Counter()
        later = [it for it in ["livenessProbe", "readinessProbe"] if it in spec]
        probes = ["startupProbe"] if "startupProbe" in spec else later
        while not self.stop_with and self.container.process.poll() is None:
            for kind in [it for it in probes if due[it] <= time.monotonic()]:
                due[kind] = time.monotonic() + spec[kind]["periodSeconds"]
                passed = self.container.probe(kind)
                failures[kind] = 0 if passed else failures[kind] + 1
                failed = failures[kind] >= spec[kind]["failureThreshold"]
                if kind == "readinessProbe":
                    if failed if self.is_ready else passed:
                        self.report("Running", passed)
                elif failed:
                    return
                elif passed:
                    probes = later
            time.sleep(0.05)

    def report(self, phase, is_ready):
        self.is_ready = is_ready
        now = datetime.now(timezone.utc).isoformat(timespec="seconds")
        ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}
        status = {"phase": phase, "conditions": [ready]}
        self.api("PATCH", f"pods/{self.name}/status", {"status": status})


class Kubelet:
    def __init__(self, api, folder, service):
        self.api, self.service = api, service
        self.node = Node(folder, lambda kind, name: api("GET", f"{kind}/{name}"))
        self.address = next(ADDRESSES)
        self.pods = {}
        # The names of the pods that stay pending.
        self.held = set()
        # How long DNS keeps a pod's old address. A real cache takes at most that long.
        self.dns_seconds = 0
        self.addresses = {}
        # Each member that was told to stop, with the other members that were not ready then.
        self.stops = []
        self.is_running = True
        self.threads = ThreadPoolExecutor(100)
        self.tasks = []
        self.spawn(self.sync)
        for port in [2181, 8080]:
            self.spawn(self.accept, socket.create_server((self.address, port)), port)

    def spawn(self, *call):
        self.tasks.append(self.threads.submit(*call))

    def members(self):
        pods = self.pods.values()
        return {it.name: it for it in pods if "subdomain" in it.manifest["spec"]}

    def sync(self):
        while self.is_running:
            listed = {it["metadata"]["uid"]: it for it in self.api("GET", "pods")["items"]}
            old = self.pods
            self.pods = {
                uid: old.get(uid) or Pod(self.api, self.node, it, self.held) for uid, it in listed.items()
            }
            members, hosts = self.members(), {self.service: self.address}
            for pod in members.values():
                if time.monotonic() >= pod.created + self.dns_seconds or pod.name not in self.addresses:
                    self.addresses[pod.name] = pod.address
                name = "{hostname}.{subdomain}".format(**pod.manifest["spec"])
                qualified = f"{name}.{pod.manifest['metadata']['namespace']}.svc.cluster.local"
                hosts[name] = hosts[qualified] = self.addresses[pod.name]
            self.node.publish(hosts)
            for uid, pod in (old | self.pods).items():
                if uid not in old:
                    self.spawn(pod.run)
                elif uid not in listed:
                    pod.stop_with = signal.SIGKILL
                elif "deletionTimestamp" in listed[uid]["metadata"] and not pod.stop_with:
                    if pod.name in members:
                        down = {
                            name for name, it in members.items() if not it.is_ready or it.stop_with
                        }
                        self.stops.append((pod.name, down - {pod.name}))
                    pod.stop_with = signal.SIGTERM
            time.sleep(0.2)

    def accept(self, listener, port):
        with listener:
            while self.is_running:
                if select.select([listener], [], [], 0.2)[0]:
                    self.spawn(self.forward, listener.accept()[0], port)

    def forward(self, client, port):
        ready = [it.address for it in self.members().values() if it.is_ready]
        if ready:
            relay(client, (random.choice(ready), port), is_running=lambda: self.is_running)
        else:
            client.close()

    def stop(self):
        self.is_running = False
        # No pod starts once `sync` has ended.
        self.tasks[0].exception()
        for pod in self.pods.values():
            pod.stop_with = signal.SIGKILL
        for task in self.tasks:
            task.result()
