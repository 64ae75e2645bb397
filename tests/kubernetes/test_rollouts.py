"""Changes to a running cluster, under a real control plane: `cargo xtask test kubernetes`."""

import os
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from container import RELEASE, wait_until
from control_plane import ControlPlane
from installation import NAME, Installation, manual
from kazoo.client import KazooClient
from workload import Workload


@pytest.fixture(scope="module")
def plane(tmp_path_factory):
    plane = ControlPlane(tmp_path_factory.mktemp("plane"))
    try:
        plane.start()
        yield plane
    finally:
        plane.stop()


@pytest.fixture
def site(plane, tmp_path):
    site = Installation(plane, tmp_path.name.replace("_", "-"), tmp_path)
    yield site
    site.stop()


def test_growing_losing_a_volume_and_shrinking(site):
    site.start_with_tls("replicas=1", 1)
    with site.change("grow from 1 to 3", 3, stops=0):
        site.upgrade("replicas=3")
    # This pod once had only itself as a peer.
    with site.change("a lost volume", 3, stops=1):
        old = site.kubelet.node.claim(f"data-{NAME}-0")
        site.sh(*manual("Replace a lost volume"))
    assert site.kubelet.node.claim(f"data-{NAME}-0") != old
    with site.change("grow from 3 to 5", 5, stops=0):
        site.upgrade("replicas=5")
    with site.change("refuse to shrink", 5, stops=0):
        assert "check-size" in site.sh(f"helm rollback {NAME} 1", fails=True)
        site.sh(f"helm rollback {NAME}")
        assert "check-size" in site.upgrade("replicas=3", fails=True)
    commands = re.findall(r"kubectl exec .* -- (.*)", site.logs("check-size"))
    assert commands == [f"otterkeeper cluster remove {member}" for member in [5, 4]]
    with site.change("shrink from 5 to 3", 3, stops=2, removed=[3, 4]):
        for command in commands:
            site.container().exec(command)
        site.upgrade("replicas=3")
        site.sh(f"kubectl delete pvc data-{NAME}-3 data-{NAME}-4")
    with site.change("grow again", 4, stops=0):
        site.upgrade("replicas=4")
        add = "otterkeeper cluster add 4 >&2 && echo added || true"
        wait_until("the member is added", lambda: site.container().exec(add))


def test_repairing_an_install_and_reinstalling(site):
    site.upgrade("settings.log-level=wrong,settings.enforce-auth=digest")
    wait_until("the pod fails", lambda: "log-level" in site.logs("0"))
    assert "check-rollout" in site.upgrade("settings.log-level=info", fails=True)
    site.upgrade("settings.log-level=info,forceRollout=true")
    site.sh(f"kubectl delete pod -l app={NAME} --ignore-not-found")
    site.init()
    site.settle(3)
    site.container().exec("otterkeeper cluster remove 3")
    site.upgrade("replicas=2")
    site.sh(f"kubectl delete pvc data-{NAME}-2; helm uninstall {NAME}")
    wait_until("the pods are gone", lambda: not site.kubelet.members())
    assert "larger cluster" in site.upgrade("replicas=1", fails=True)
    site.upgrade("replicas=2")
    site.settle(2)


def test_a_new_image_and_new_secrets(site):
    site.start_with_tls(f"image.tag={RELEASE}", 3)
    old = site.kubelet.node.secret(NAME)
    with site.change("a new image, with the cluster ID", 3, stops=3):
        site.upgrade(f"image.tag=,clusterId={site.cluster}")
    assert site.kubelet.node.secret(NAME) == old
    with site.change("a new member secret and admin token", 3, stops=9):
        site.sh(*manual("Change the secrets"))
    new = site.kubelet.node.secret(NAME)
    assert new.keys() == old.keys() and not set(new.values()) & set(old.values())
    backup = "otterkeeper backup - >/dev/null --admin-token "
    site.container().exec(backup + new["admin-token"])
    assert "administrator" in site.container().exec(backup + old["admin-token"], fails=True)
    with site.change("roll back", 3, stops=3):
        site.sh(f"helm rollback {NAME} 1")
    assert site.kubelet.node.secret(NAME) == new
    site.sh(f"kubectl delete secret {NAME}")
    assert "would reject a new one" in site.upgrade("replicas=3", fails=True)


def test_tls_backups_and_a_restore(site):
    site.upgrade("replicas=3")
    site.start_workload(3)
    authority = site.create_tls_secret()
    assert "allowPlain" in site.upgrade(f"tls.secretName={NAME}-tls", fails=True)
    allow, require = manual("Enable TLS")
    with site.change("enable TLS", 3, stops=6):
        site.sh(allow)
        site.workload.use_tls(authority)
        site.sh(require)
    plain = f"env -i /image/otterkeeper get / --server {NAME}:8080"
    assert "requires TLS" in site.container().exec(plain, fails=True)
    site.container().exec("otterkeeper cluster status")

    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    site.api("POST", "persistentvolumeclaims", {"metadata": {"name": "backups"}, "spec": spec})
    folder = site.kubelet.node.claim("backups")
    oldest, *kept = [
        folder / f"{name}0101T000000Z.backup"
        for name in [f"{NAME}.2001", f"{NAME}.2002", "other.2000"]
    ]
    for file in [oldest, *kept]:
        file.touch()
    written = {name for name, _ in site.workload.writes}
    site.upgrade(f"clusterId={site.cluster}")
    site.settle(3)
    site.upgrade("'backup.existingClaim=backups,backup.keep=2,backup.schedule=* * * * *'")
    wait_until("a backup displaces the oldest", lambda: not oldest.exists())
    assert all(file.exists() for file in kept)
    [backup] = set(folder.iterdir()) - set(kept)

    site.workload.stop()
    site.sh(manual("Restore a backup")[0].replace("FILE", backup.name))
    old, site.cluster = site.cluster, None
    site.settle(3)
    assert site.cluster != old
    client = KazooClient(site.kubelet.address, use_ssl=True, ca=str(authority))
    client.start()
    assert written <= set(client.get_children("/writes"))
    client.stop()


def test_applying_the_plain_manifest_after_scaling(site):
    secret, apply, init = manual("Without Helm")
    assert init == manual("Begin afresh")[1]
    site.sh(secret + apply)
    site.init()
    site.start_workload(3)
    with site.change("apply after kubectl scale", 3, stops=2, removed=[3, 4]):
        site.sh(f"kubectl scale statefulset {NAME} --replicas 5")
        wait_until("the pod refuses to join", lambda: "raise the chart's" in site.logs("4"))
        assert "replicas=5" in site.sh(f"helm install {NAME} deploy/helm/otterkeeper", fails=True)
        site.sh(apply)


def test_a_rollout_behind_a_dns_cache(site):
    site.upgrade("replicas=3")
    site.start_workload(3)
    site.kubelet.dns_seconds = 30
    with site.change("a rollout behind a DNS cache of 30 s", 3, stops=3):
        site.sh(f"kubectl rollout restart statefulset/{NAME}")
        first = site.kubelet.members()[f"{NAME}-0"]
        wait_until("the last pod stops", lambda: first.stop_with)
        # Nothing but an expired cache connects the two pods that must now elect a leader.
        assert time.monotonic() >= site.kubelet.members()[f"{NAME}-2"].created + 30


def test_an_upgrade_waits_for_a_missing_pod(site):
    site.start_with_tls("replicas=3", 3)
    with site.change("an upgrade while a pod is pending", 3, stops=1):
        site.kubelet.held.add(f"{NAME}-0")
        site.sh(f"kubectl delete pod {NAME}-0")
        assert "check-rollout" in site.upgrade("settings.log-format=json", fails=True)
        assert "member 1 is not responding" in site.logs("check-rollout")
        # This restarts no pod.
        site.upgrade("service.annotations.team=otters")
        site.kubelet.held.clear()
    with site.change("larger volumes", 3, stops=0):
        site.sh(manual("Enlarge the volumes")[0])


def test_upgrading_the_chart_of_the_last_release(site):
    hosts = [NAME, f"*.{NAME}-members.{site.namespace}.svc.cluster.local"]
    authority = site.create_tls_secret(hosts + [f"{NAME}-{pod}.{NAME}-members" for pod in range(3)])
    chart = os.environ["OTTERKEEPER_OLD_MANUAL"] + "/deploy/helm/otterkeeper"
    site.sh(f"helm install {NAME} {chart} --set tls.secretName={NAME}-tls")
    site.start_workload(3, authority)
    with site.change(f"upgrade the chart of {RELEASE}, with TLS", 3, stops=3):
        site.sh(f"helm upgrade {NAME} deploy/helm/otterkeeper --reuse-values")
    assert "any one member may stop" in site.logs("check-rollout")
    with site.change("switch to qualified names", 3, stops=3):
        site.upgrade("qualifiedNames=true")
    site.container().exec("otterkeeper doctor")


def test_hooks_do_not_wait_for_secrets(site, tmp_path):
    site.sh(f"""mkdir {tmp_path}/empty
        echo '{{apiVersion: v2, name: empty, version: 1.0.0}}' >{tmp_path}/empty/Chart.yaml
        helm install {NAME} {tmp_path}/empty""")
    with ThreadPoolExecutor() as threads:
        values = f"replicas=1,existingSecret={NAME},tls.secretName={NAME}-tls"
        upgrade = threads.submit(site.upgrade, values)
        wait_until("the pod exists", site.kubelet.members)
        site.sh(manual("Without Helm")[0])
        site.create_tls_secret()
        upgrade.result()
    # An upgrade founds no cluster, not even one of a single member.
    wait_until("the pod waits", lambda: "Only for a new cluster" in site.logs("0"))
    site.init()
    site.settle(1)


def test_pods_without_their_volumes_found_no_empty_cluster(site):
    site.upgrade("replicas=3 --wait")
    site.settle(3)
    site.sh(f"kubectl delete pvc -l app={NAME} --wait=false; kubectl delete pod -l app={NAME}")
    wait_until("the pod waits", lambda: "Only for a new cluster" in site.logs("0"))
    site.upgrade("forceRollout=true")
    site.sh(f"helm rollback {NAME} 1")
    wait_until("the job declines", lambda: "A rollback founds no cluster" in site.logs("init"))
    assert not any(pod.is_ready for pod in site.kubelet.members().values())
    site.sh(manual("Begin afresh")[0])
    site.init()
    old, site.cluster = site.cluster, None
    site.settle(3)
    assert site.cluster != old


def test_moving_from_bitnami(site, tmp_path):
    site.sh(f"""helm install {NAME} tests/kubernetes/zookeeper
        kubectl rollout status statefulset/{NAME} --timeout 150s""")
    site.workload = Workload(site.kubelet.address, None)
    assert "another chart" in site.upgrade("replicas=3", fails=True)

    # The stand-in has no `kubectl cp` or `exec`.
    check, move = [it.replace("$name", NAME) for it in manual("From Bitnami's chart")]
    [command] = re.findall(r"-- /tmp/(otterkeeper serve .*)", check.replace("\\\n", ""))
    assert "ZooKeeper agrees" in site.container().exec(f"mkdir /tmp/swap && {command}")
    [saved] = tmp_path.glob("*/swap")
    site.sh(check.splitlines()[-1].replace("=swap", f"={saved}"))
    assert "dataLogDir" in site.sh(move, fails=True)
    with site.change("move from Bitnami's chart", 3, stops=3, removed=[0, 1, 2]):
        site.sh(move.replace("--set ", "--set bitnami.dataLogDir=/logs,", 1))
    with site.change("a lost volume after the move", 3, stops=1):
        site.sh(*manual("Replace a lost volume"))
    # Only a flag of the old process made this user an administrator.
    site.container().exec(
        "env -u OTTERKEEPER_ADMIN_TOKEN otterkeeper backup - --auth digest:super:test >/dev/null"
    )
