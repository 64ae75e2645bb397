"""etcd, the API server and the controller manager, on loopback."""

import http.client
import json
import os
import secrets
import ssl
from contextlib import closing, suppress

from container import ADDRESSES, SERVER, run, wait_until
from servers import kill, start

CONTROLLERS = "statefulset,disruption,job,cronjob,garbagecollector,serviceaccount,pvc-protection"


class ControlPlane:
    def __init__(self, folder):
        self.folder, self.address, self.processes = folder, next(ADDRESSES), []
        self.token = secrets.token_hex()
        (folder / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        run(SERVER, "certificate", "authority", folder)
        run(SERVER, "certificate", "issue", folder, "api", self.address)
        self.tls = ssl.create_default_context(cafile=folder / "authority.pem")
        cluster = {
            "server": f"https://{self.address}:6443",
            "certificate-authority": "authority.pem",
        }
        config = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        (folder / "config").write_text(json.dumps(config))
        # Nothing else is inherited, so that no command can reach the user's own cluster.
        self.env = {
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "KUBECONFIG": str(folder / "config"),
        }

    def start(self):
        etcd = f"http://{self.address}:2379"
        self.spawn(f"""etcd --listen-client-urls {etcd} --advertise-client-urls {etcd}
            --listen-peer-urls http://{self.address}:2380""")
        self.spawn(f"""kube-apiserver --etcd-servers {etcd} --token-auth-file tokens
            --bind-address {self.address} --advertise-address {self.address}
            --endpoint-reconciler-type none --service-cluster-ip-range 10.0.0.0/24
            --tls-cert-file api.pem --tls-private-key-file api-key.pem
            --service-account-issuer test --service-account-key-file api.pem
            --service-account-signing-key-file api-key.pem""")
        wait_until("the API server is ready", self.is_ready)
        self.spawn(f"""kube-controller-manager --kubeconfig config --secure-port 0
            --leader-elect=false --controllers {CONTROLLERS}""")

    def spawn(self, line):
        command = line.split()
        log = self.folder / f"{command[0]}.log"
        self.processes.append(start(command, log, cwd=self.folder, env=self.env))

    def is_ready(self):
        assert all(it.poll() is None for it in self.processes), f"see the logs in {self.folder}"
        with suppress(OSError, AssertionError):
            return self.request("GET", "default")

    def request(self, method, path, body=None):
        """Returns None if the object is gone or has been replaced."""
        kind = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{kind}"}
        with closing(
            http.client.HTTPSConnection(self.address, 6443, timeout=30, context=self.tls)
        ) as link:
            link.request(method, f"/api/v1/namespaces/{path}", body and json.dumps(body), headers)
            reply = link.getresponse()
            if reply.status in [404, 409]:
                return None
            assert reply.status < 300, reply.read()
            return json.load(reply)

    def stop(self):
        for process in self.processes:
            kill(process)
