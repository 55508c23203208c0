"""The Helm chart and kubernetes.yaml on a real API server, with the pods in Podman."""

import json
import re

import pytest

from conftest import PACKAGES
from release import ON, SECURED, SINGLE, Load, Release

# Values, and the number of pods that the controllers create for them.
ACCEPTED = {
    "default": ({}, 3),
    "single": ({"brokers": {"replicas": 1}, "controllers": {"replicas": 1}, "networkPolicy": {"enabled": False}}, 1),
    "dedicated": ({"controllers": {"dedicated": True}, "brokers": {"replicas": 4}, "rack": ON}, 7),
    "node-ports": ({"external": ON | {"allowAnonymous": True}, "brokers": {"pod": {
        "labels": {"team": "data"}, "annotations": {"a": "b"}, "nodeSelector": {"pool": "kafka"},
        "tolerations": [{"operator": "Exists"}], "env": [{"name": "A", "value": "b"}],
        "volumes": [{"name": "more", "emptyDir": {}}], "volumeMounts": [{"name": "more", "mountPath": "/more"}]}}}, 3),
    "extended": ({
        "image": {"digest": "sha256:" + "a" * 64}, "restartGuard": {"enabled": False}, "maintenance": ["broker-1"],
        "nameLabel": "other", "brokers": {"pod": {
            "initContainers": [{"name": "first", "image": "tools", "restartPolicy": "Always"}],
            "sidecars": [{"name": "second", "image": "tools"}]}},
        "connect": ON | {
            "java": True, "image": {"repository": "workers", "tag": "1"},
            "plugins": [{"name": "jdbc", "image": "jdbc:1", "path": "/plugin"}],
            "serviceAccount": {"create": True, "annotations": {"role": "connect"}}}}, 5),
    "load-balancers": (SECURED | {
        "tls": ON | {"issuerRef": {"kind": "ClusterIssuer", "name": "ca"}},
        "external": ON | {"type": "LoadBalancer", "domain": "kafka.test",
                          "loadBalancerSourceRanges": ["10.0.0.0/8"]}}, 3),
    "own-secrets": ({
        "tls": ON | {"existingSecret": "certificate"}, "sasl": ON | {"existingSecret": "passwords"},
        "tieredStorage": {"location": "s3://bucket/prefix", "existingSecret": "bucket"},
        "serviceAccount": {"annotations": {"role": "tiering"}}, "image": {"pullSecrets": [{"name": "registry"}]}}, 3),
    "add-ons": (SECURED | {
        "connect": ON | {"java": True},
        "monitoring": ON | {"serviceMonitor": True, "rules": True, "labels": {"a": "b"}},
        "console": ON | {"readOnly": True, "pathPrefix": "/kafka",
                         "ingress": {"host": "kafka.test", "tlsSecret": "web"}},
        "networkPolicy": {"clientsFrom": [{"podSelector": {}}], "monitoringFrom": [{"namespaceSelector": {}}]}}, 6),
}


@pytest.mark.parametrize("name", ACCEPTED)
def test_restricted_level_admits(cluster, name):
    (values, pods), release = ACCEPTED[name], Release(cluster, name)
    release.helm("lint", "--strict", release.chart, "--values=-", input=json.dumps(values))
    # This includes the hooks, and the level `warn` reports on pod templates.
    release.apply(release.render(values), "--dry-run=server", "--warnings-as-errors")
    release.deploy(values, "--no-hooks")
    release.wait_for(lambda: len(release.objects("pods")) == pods, "pods")
    release.close()


def test_identity_survives_upgrades_and_accidents(cluster):
    release = Release(cluster, "identity")

    def identity():
        claims = release.objects("statefulsets")["martlet-broker"]["spec"]["volumeClaimTemplates"]
        return release.secrets(), claims[0]["metadata"]["annotations"]

    five = {"controllers": {"replicas": 5}, "brokers": {"replicas": 5}}
    release.deploy(SECURED, "--no-hooks")
    release.wait_for(lambda: len(release.objects("persistentvolumeclaims")) == 3, "claims")
    first = identity()
    release.deploy(SECURED | {"config": {"num.partitions": 2}}, "--no-hooks")
    assert identity() == first
    assert "would switch off sasl" in release.deploy({"tls": ON}, "--no-hooks", code=1)
    # Argo CD renders without access to the cluster.
    errors = release.apply(release.render(SECURED | five, "--no-hooks"), code=1)
    assert "field is immutable" in errors and "updates to statefulset spec" in errors
    assert identity() == first
    release.helm("uninstall", "martlet")
    for change in [five, {"controllers": {"dedicated": True}}, {"clusterId": "A" * 22}]:
        assert "restore the values" in release.deploy(SECURED | change, "--no-hooks", code=1)
    renamed = ["install", "renamed", release.chart, "--set=fullnameOverride=martlet", "--take-ownership", "--no-hooks"]
    release.helm(*renamed, "--values=-", input=json.dumps(SECURED))
    assert identity() == first
    release.close()


def test_each_installation_has_its_own_cluster_id(cluster):
    release = Release(cluster, "cluster-id")

    def install(*options, chart=None):
        release.deploy({}, "--no-hooks", *options, chart=chart)
        release.wait_for(lambda: len(release.objects("persistentvolumeclaims")) == 3, "claims")
        return release.cluster_id()

    def uninstall(*kinds):
        release.helm("uninstall", "martlet")
        release.wait_for(lambda: not release.objects("pods"), "removal of the pods")
        for kind in kinds:
            release.kubectl("delete", kind, "--all")

    derived = install(chart=release.released_chart())
    assert install() == derived
    release.apply(release.render({}, "--no-hooks"))
    assert release.cluster_id() == derived
    uninstall()
    assert install() == derived
    uninstall("persistentvolumeclaims")
    first = install()
    assert first != derived and install() == first

    # Without `lookup`, the ID must be in the values.
    assert "updates to statefulset spec" in release.apply(release.render({}, "--no-hooks"), code=1)
    release.apply(release.render({"clusterId": first}, "--no-hooks"))
    assert release.cluster_id() == first
    uninstall()
    assert install() == first
    uninstall("persistentvolumeclaims")
    assert install() not in [first, derived]
    release.close()

    elsewhere = ["--namespace=created", "--create-namespace", "martlet", release.chart]
    rendered = cluster.run("helm", "template", *elsewhere)
    cluster.run("helm", "install", *elsewhere, "--no-hooks")
    assert Release(cluster, "created").cluster_id() not in rendered


def test_rendered_manifests_apply_again_without_hooks(cluster):
    release = Release(cluster, "rendered")
    for tag in ["1", "2"]:
        release.apply(release.render({"image": {"tag": tag}}, "--no-hooks"))
    template = release.objects("statefulsets")["martlet-broker"]["spec"]["template"]
    assert template["spec"]["containers"][0]["image"] == "martlet:2"
    release.close()


def client_file(release, user, password):
    """Writes a client's config into the pod of the console, which outlives the brokers' pods."""
    pod = next(name for name in release.ready_pods() if "console" in name)
    release.execute(pod, "sh", "-c", f"cat /tmp/client.properties - > /tmp/{user}", input=(
        f"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username={user} "
        f"password={password};\n"))
    return pod, ["--bootstrap-server=martlet:9092", f"--command-config=/tmp/{user}"]


def test_secured_cluster_rolls_under_load(release, cluster):
    release.kubectl("create", "secret", "generic", "users", "--from-literal=alice=wonderland")
    values = SECURED | {
        "rack": ON, "console": ON | {"pathPrefix": "/kafka", "readOnly": True}, "connect": ON | {"replicas": 1},
        "jobs": {"pod": {"env": [{"name": "ALICE", "valueFrom": {"secretKeyRef": {"name": "users", "key": "alice"}}}]}},
        "provisioning": {"cluster": {
            "topics": [{"name": "orders", "partitions": 6, "configs": {"retention.ms": 86400000}}],
            "users": [{"name": "alice", "password": "${env:ALICE}"}],
            "acls": [{"principal": "User:alice", "resource": "topic", "name": "orders",
                      "operations": ["read", "write"]}]}}}
    release.deploy(values, "--wait")
    release.helm("test", "martlet")
    assert re.findall(r"zone-\d", release.tool("cluster", "list-endpoints")) == ["zone-0", "zone-1", "zone-2"]
    assert "retention.ms=86400000" in release.tool("topics", "--describe", "--topic=orders")
    pod, mallory = client_file(release, "mallory", "guess")
    assert "uthentication" in release.execute(pod, "martlet", "topics", "--list", *mallory, code=1)
    pod, alice = client_file(release, "alice", "wonderland")
    assert release.execute(pod, "martlet", "topics", "--list", *alice) == "orders\n"
    check_add_ons(release, pod)

    load, old = Load(release, values, "orders"), release.ready_brokers()
    release.deploy(values | {"config": {"log.retention.bytes": 10737418240}})
    release.await_replacement(old)
    load.finish()
    assert release.most_brokers_down() == 1

    def certificate():
        shown = cluster.attempt("openssl", "s_client", "-connect", f"{release.address('martlet-broker-0')}:9092").stdout
        return re.search("BEGIN CERTIFICATE(.*)END CERTIFICATE", shown, re.S)[1]

    served, pods = certificate(), release.ready_pods()
    release.kubectl("delete", "secret", next(name for name in release.secrets() if "-tls-" in name))
    release.deploy(values | {"config": {"log.retention.bytes": 10737418240}})
    release.wait_for(lambda: certificate() != served, "renewed certificate")
    assert release.ready_pods() == pods
    assert release.restarts() == 0


def test_secured_cluster_writes_tables(release):
    release.deploy(SECURED | SINGLE | {"config": {"martlet.table.warehouse": "/var/lib/martlet/tables"}}, "--wait")
    release.tool("topics", "--create", "--topic=orders", "--config=martlet.table.mode=append",
                 "--config=martlet.table.format=raw", "--config=martlet.table.commit.interval.ms=100")
    release.tool("verifiable-producer", "--topic=orders", "--max-messages=3")
    release.await_table("orders", 3)


def check_add_ons(release, console_pod):
    get = release.engine.get
    tls = ["--cacert", release.authority(), "--resolve", f"martlet-console:8082:{release.address(console_pod)}"]
    topics = "https://martlet-console:8082/kafka/topics"
    assert get(topics, *tls)[0] == 401
    assert get(topics, *tls, "--user", "alice:wonderland") == (200, '["orders"]')
    assert release.connect("/connectors", user=None)[0] == 401
    config = {"connector.class": "FileStreamSource", "file": "/etc/nsswitch.conf", "topic": "lines"}
    assert release.connect("/connectors/file/config", "--request", "PUT", "--json", json.dumps(config))[0] == 201
    assert "hosts" in release.tool("console-consumer", "--topic=lines", "--from-beginning", "--max-messages=1")


def test_restart_waits_for_a_slow_replica(release):
    release.deploy({}, "--wait")
    release.helm("test", "martlet")
    throttled = [f"--config={role}.replication.throttled.replicas=*" for role in ["leader", "follower"]]
    release.tool("topics", "--create", "--topic=birds", "--replica-assignment=0:1:2", *throttled)
    throttle = ["configs", "--alter", "--entity-type=brokers", "--entity-name=0"]
    release.tool("producer-perf-test", "--topic=birds", "--num-records=100", "--record-size=100000", "--throughput=-1")
    release.tool(*throttle, "--add-config=leader.replication.throttled.rate=1000")
    # Broker 2 restarts first, and has lost its volume.
    old = release.ready_pods()
    release.kubectl("delete", "persistentvolumeclaim", "data-martlet-broker-2", "--wait=false")
    release.kubectl("rollout", "restart", "statefulset/martlet-broker")

    def status(path):
        pod = release.objects("pods").get("martlet-broker-2", {"status": {}})
        is_new = "podIP" in pod["status"] and pod["metadata"]["uid"] not in old.values()
        return is_new and release.engine.get(f"http://{pod['status']['podIP']}:9404/{path}")

    release.wait_for(lambda: status("ready") == (200, '{"status":"ready"}\n'), "serving broker")
    assert status("ready?in-sync") == (503, '{"status":"catching-up"}\n')
    release.kubectl("rollout", "status", "statefulset/martlet-broker", "--timeout=12s", code=1)
    assert release.ready_pods() == {name: old[name] for name in ["martlet-broker-0", "martlet-broker-1"]}
    assert "votes only after it has caught up" in release.engine.logs(f"{release.name}_martlet-broker-2")
    release.tool(*throttle, "--delete-config=leader.replication.throttled.rate")
    release.await_pods(3, other_than=old.values())

    # All pods start at once, at new addresses.
    old = release.ready_pods()
    release.kubectl("delete", "pods", *old, "--wait=false")
    release.await_pods(3, other_than=old.values())
    assert release.tool("get-offsets", "--topic=birds") == "birds:0:100\n"
    assert release.restarts() == 0


def test_scale_down_waits_for_a_drain(release):
    def values(brokers):
        return {
            "tls": ON, "controllers": {"dedicated": True, "replicas": 1}, "brokers": {"replicas": brokers},
            "external": ON | {"allowAnonymous": True, "domain": "kafka.test", "firstNodePort": 32000}}

    # Argo CD runs the checks before the first installation too.
    jobs = release.render(values(3), "--show-only=templates/jobs.yaml")
    for check in ["check-scale-down", "check-nodes"]:
        release.apply(jobs, f"--selector=app.kubernetes.io/component={check}")
        release.kubectl("wait", "--for=condition=Complete", f"job/martlet-{check}", "--timeout=120s")
    release.deploy(values(3), "--wait")
    first = release.ready_pods()
    release.deploy(values(4), "--wait")
    assert first.items() < release.ready_pods().items(), "scaling has restarted a node"
    assert "martlet-broker-3.kafka.test:32003" in release.engine.logs(f"{release.name}_martlet-broker-3")
    release.tool("topics", "--create", "--topic=birds", "--replica-assignment=3:0")
    release.tool("console-producer", "--topic=birds", input="swift\n")
    assert "pre-upgrade" in release.deploy(values(3), code=1)
    check, = (pod for name, pod in release.objects("pods").items() if "check-scale-down" in name)
    assert "rebalance execute --drain 3" in check["status"]["containerStatuses"][0]["state"]["terminated"]["message"]
    assert "check-scale-down" in release.helm("rollback", "martlet", "1", code=1)
    assert "martlet-broker-3" in release.ready_pods()
    release.tool("rebalance", "execute", "--drain=3")
    # Helm accepts no upgrade until a rollback has succeeded.
    release.helm("rollback", "martlet", "1")
    release.wait_for(lambda: release.ready_pods() == first, "scale-down")
    assert len(json.loads(release.tool("cluster", "list-endpoints", "--include-fenced-brokers", "--json"))) == 3
    assert release.tool("console-consumer", "--topic=birds", "--from-beginning", "--max-messages=1") == "swift\n"


def test_plain_manifest(release, image):
    text = (PACKAGES / "kubernetes.yaml").read_text().replace("image: martlet\n", f"image: {image}\n")
    release.apply(text, "--warnings-as-errors")
    release.await_pods(3)
    at = "--bootstrap-server=martlet:9092"
    release.execute("martlet-0", "martlet", "console-producer", "--topic=birds", at, input="swift\n")
    described = release.execute("martlet-1", "martlet", "topics", "--describe", "--topic=birds", at)
    assert "ReplicationFactor: 3" in described and "min.insync.replicas=2" in described
    assert release.engine.get(f"http://{release.address('martlet-2')}:9404/metrics")[0] == 200

    # Node 2 is deleted while node 0 hangs.
    old = release.ready_pods()
    release.engine.run("podman", "pause", f"{release.name}_martlet-0")
    release.wait_for(lambda: "martlet-0" not in release.ready_pods(), "unready pod")
    release.kubectl("delete", "pod", "martlet-2", "--wait=false")
    release.await_log("martlet-2", "the node waits until the others are in sync")
    release.execute("martlet-1", "martlet", "console-producer", "--topic=birds", at, input="tern\n")
    release.engine.run("podman", "unpause", f"{release.name}_martlet-0")
    release.await_pods(1, other_than=old.values())
    read = ["martlet", "console-consumer", "--topic=birds", "--from-beginning", "--max-messages=2", at]
    assert release.execute("martlet-2", *read) == "swift\ntern\n"
