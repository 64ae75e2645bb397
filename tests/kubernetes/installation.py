"""One cluster in its own namespace, and the commands that an operator runs on it."""

import json
import re
import time
from contextlib import contextmanager

from container import CHART, ROOT, certificates, run, wait_until
from kubelet import Kubelet
from workload import Workload

NAME = "otterkeeper"


def manual(heading):
    """The code blocks in a section of the manual."""
    section = (ROOT / "docs/kubernetes.md").read_text().split(f"# {heading}\n")[1].split("\n##")[0]
    return re.findall(r"```\w+\n(.*?)```", section, re.S)


class Installation:
    def __init__(self, plane, namespace, folder):
        self.plane, self.namespace = plane, namespace
        self.workload = self.cluster = None
        self.sh(f"""kubectl create namespace {namespace}
            kubectl label namespace {namespace} pod-security.kubernetes.io/enforce=restricted
            kubectl config set-context --current --namespace {namespace}""")
        wait_until("pods can be created", lambda: self.api("GET", "serviceaccounts/default"))
        self.kubelet = Kubelet(self.api, folder, NAME)

    def api(self, method, path, body=None):
        return self.plane.request(method, f"{self.namespace}/{path}", body)

    def sh(self, script, **options):
        return run("sh", "-ec", f'cd "$0"\n{script}', ROOT, env=self.plane.env, **options)

    def upgrade(self, values, fails=False):
        command = f"helm upgrade --install {NAME} '{CHART}' --reset-then-reuse-values"
        return self.sh(f"{command} --set {values}", fails=fails)

    def container(self, pod=0):
        return self.kubelet.members()[f"{NAME}-{pod}"].container

    def logs(self, prefix):
        files = sorted(
            self.kubelet.node.folder.glob(f"{NAME}-{prefix}*.log"),
            key=lambda it: it.stat().st_mtime,
        )
        return files[-1].read_text() if files else ""

    def init(self) -> None:
        """Founds the cluster as the manual says. The stand-in for the kubelet has no `kubectl exec`."""
        command = manual("Begin afresh")[1].split(" -- ")[1].strip() + " >&2 && echo founded || true"
        wait_until("the pod runs", lambda: f"{NAME}-0" in self.kubelet.members() and self.container())
        wait_until("it is founded", lambda: self.container().exec(command))

    def settle(self, replicas):
        """Waits until all pods are voters, and checks that their cluster is still the first one."""
        self.sh(f"kubectl rollout status statefulset/{NAME} --timeout 150s")
        pods = self.kubelet.members
        wait_until(
            "all pods are ready",
            lambda: [it.is_ready for it in pods().values()] == [True] * replicas,
        )
        config = f"otterkeeper cluster config --server {NAME}:8080 --auth digest:ann:secret"
        wait_until(
            "all pods vote", lambda: self.container().exec(config).count("participant") == replicas
        )
        for pod in pods():
            identity = self.kubelet.node.claim(f"data-{pod}") / "member/identity"
            cluster = json.loads(identity.read_text())["cluster"]["id"]
            self.cluster = self.cluster or cluster
            assert cluster == self.cluster

    def create_tls_secret(self, hosts=None):
        """Returns the file of the authority."""
        files = certificates(self.kubelet.node.folder / "tls", NAME, hosts)
        flags = " ".join(f"--from-file={key}={file}" for key, file in files.items())
        self.sh(f"kubectl create secret generic {NAME}-tls {flags}")
        return files["ca.crt"]

    def start_with_tls(self, values, replicas):
        authority = self.create_tls_secret()
        self.upgrade(f"{values},tls.secretName={NAME}-tls")
        self.start_workload(replicas, authority)

    def start_workload(self, replicas, authority=None):
        self.settle(replicas)
        self.workload = Workload(self.kubelet.address, authority)

    @contextmanager
    def change(self, what, replicas, stops, removed=()):
        """Checks that this many pods stop, each while all other members are ready."""
        start = time.monotonic()
        self.kubelet.stops.clear()
        yield
        self.settle(replicas)
        self.workload.check()
        assert len(self.kubelet.stops) == stops, self.kubelet.stops
        for _, down in self.kubelet.stops:
            assert down <= {f"{NAME}-{pod}" for pod in removed}, self.kubelet.stops
        gap, took = self.workload.longest_gap(start), time.monotonic() - start
        print(f"\n* {what}: {took:.0f} s, longest gap in writes {gap * 1000:.0f} ms", flush=True)

    def stop(self):
        if self.workload:
            self.workload.stop()
        self.kubelet.stop()
