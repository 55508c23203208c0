"""Changes to a running release of the Helm chart: upgrades, rollbacks, drains, scaling, new CAs and maintenance."""

import functools
import json
import re

from release import ON, SECURED, SINGLE, Load

ORDERS = {"provisioning": {"cluster": {"topics": [{"name": "orders", "partitions": 6}]}}}
ADD_ONS = ["martlet-connect", "*.martlet-connect", "martlet-console"]
TABLE = ["--config=martlet.table.mode=append", "--config=martlet.table.format=raw",
         "--config=martlet.table.commit.interval.ms=100"]
WAITING = "the node keeps running because"


def certificate(release, authority, names=ADD_ONS):
    """Returns the keys of a TLS Secret from a new CA."""
    folder = release.engine.folder / authority
    folder.mkdir(exist_ok=True)
    hosts = [f"DNS:{name}.{release.name}.svc.cluster.local" for name in ["martlet", "*.martlet-broker", *names]]
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    release.engine.run(*new, "-subj", f"/CN={authority}", "-keyout", folder / "ca.key", "-out", folder / "ca.crt")
    release.engine.run(
        *new, "-subj", "/CN=martlet", "-CA", folder / "ca.crt", "-CAkey", folder / "ca.key",
        "-keyout", folder / "tls.key", "-out", folder / "tls.crt", "-addext", "basicConstraints=CA:FALSE",
        "-addext", f"subjectAltName=DNS:martlet,DNS:localhost,{','.join(hosts)}")
    return {key: (folder / key).read_text() for key in ["ca.crt", "tls.crt", "tls.key"]}


def set_certificate(release, keys):
    """Writes the Secret `own`, and waits until the ready brokers use it."""
    release.apply(json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "own"}, "stringData": keys}))

    def is_loaded(pod):
        shown = release.engine.attempt("openssl", "s_client", "-connect", f"{release.address(pod)}:9092").stdout
        return keys["tls.crt"] in shown and release.execute(pod, "cat", "/etc/tls/ca.crt") == keys["ca.crt"]

    brokers = [pod for pod in release.ready_pods() if "broker" in pod]
    release.wait_for(lambda: all(map(is_loaded, brokers)), "new certificate")


def min_isr(release):
    return int(re.search(r" min.insync.replicas=(\d)", release.tool("configs", "--describe", "--broker-defaults"))[1])


def await_min_isr(release, count):
    release.wait_for(lambda: min_isr(release) == count, f"min.insync.replicas={count}")


def roll_back_in_mid_roll(release, values, revision, *options):
    """Starts an upgrade, and rolls it back when broker 2 is replaced and broker 1 is down."""
    old, hung = release.ready_pods(), f"{release.name}_martlet-broker-1"
    release.deploy(values | {"config": {"num.partitions": 2}, "maintenance": ["broker-1"]}, *options)
    release.await_log("martlet-broker-1", "held for maintenance")
    release.engine.run("podman", "pause", hung)
    replaced = release.ready_pods()["martlet-broker-2"]
    assert replaced != old["martlet-broker-2"]
    release.helm("rollback", "martlet", str(revision))
    release.await_log("martlet-broker-2", f"{WAITING} martlet-broker-1 is down")
    release.engine.run("podman", "unpause", hung)
    release.kubectl("rollout", "status", "statefulset/martlet-broker", "--timeout=240s")
    assert replaced not in release.ready_brokers() and len(release.ready_brokers()) == 3


def check_connect_forwards(release, name):
    """One of the two workers is not the leader, and forwards its request."""
    for worker in range(2):
        topic = f"{name}-{worker}"
        config = {"connector.class": "FileStreamSource", "file": "/etc/nsswitch.conf", "topic": topic}
        put = ["--request", "PUT", "--json", json.dumps(config)]
        create = functools.partial(release.connect, f"/connectors/{topic}/config", *put, worker=worker)
        release.wait_for(lambda create=create: create()[0] in [200, 201], "connector")
        assert "hosts" in release.tool("console-consumer", f"--topic={topic}", "--from-beginning", "--max-messages=1")
        assert release.engine.get(f"http://{release.address(f'martlet-connect-{worker}')}:8083/")[0] == 0


def test_released_chart_upgrades_in_place(release):
    values = SECURED | ORDERS | {"connect": ON, "console": ON}
    release.deploy(values, "--wait", chart=release.released_chart())
    identity = release.tool("cluster", "cluster-id"), release.password()
    # The load's pod mounts the Secret of today's chart, which has more names.
    secret = next(name for name in release.secrets() if "-tls-" in name)
    load = Load(release, values | {"tls": ON | {"existingSecret": secret}}, "orders")
    roll_back_in_mid_roll(release, {}, 1, "--reuse-values")
    old = release.ready_brokers()
    release.deploy(values, "--wait")
    release.await_replacement(old)
    load.finish()
    assert release.most_brokers_down() == 1 and release.restarts() == 0
    assert (release.tool("cluster", "cluster-id"), release.password()) == identity
    check_connect_forwards(release, "lines")
    release.helm("test", "martlet")


def test_cluster_grows_and_changes_its_ca_under_load(release):
    first, second = certificate(release, "first"), certificate(release, "second")
    both = {"ca.crt": first["ca.crt"] + second["ca.crt"]}
    set_certificate(release, first)
    values = SINGLE | ORDERS | {"tls": ON | {"existingSecret": "own"}, "sasl": ON}
    release.deploy(values, "--wait")
    load = Load(release, values, "orders", authorities=both["ca.crt"])
    assert min_isr(release) == 1

    values |= {"brokers": {"replicas": 3}}
    release.deploy(values, "--wait")
    await_min_isr(release, 2)
    release.tool("topics", "--create", "--topic=birds")
    described = release.tool("topics", "--describe", "--topic=birds")
    assert "ReplicationFactor: 3" in described and "min.insync.replicas=2" in described
    plan = [{"topic": "orders", "partition": n, "replicas": [n % 3, (n + 1) % 3, (n + 2) % 3]} for n in range(6)]
    release.execute("martlet-broker-0", "tee", "/tmp/plan", input=json.dumps({"version": 1, "partitions": plan}))
    release.tool("reassign-partitions", "--execute", "--reassignment-json-file=/tmp/plan")
    describe = ["topics", "--describe", "--topic=orders"]
    release.wait_for(lambda: len(re.findall(r"Isr: \d,\d,\d", release.tool(*describe))) == 6, "replicas")

    pods = release.ready_pods()
    for keys in [first | both, second | both, second]:
        set_certificate(release, keys)
        load.await_progress()
    assert release.ready_pods() == pods

    # Restarts make every node and client connect again.
    roll_back_in_mid_roll(release, values, 2)
    old = release.ready_brokers()
    release.deploy(values | {"config": {"num.partitions": 3}}, "--wait")
    release.await_replacement(old)
    load.finish()
    assert release.most_brokers_down() == 1 and release.restarts() == 0


def test_no_node_stops_while_another_is_behind(release):
    values = ORDERS | {"restartGuard": {"checkSeconds": 1}}
    release.deploy(values, "--wait")
    load = Load(release, values, "orders")

    # Two pods that are deleted at once take turns.
    old = release.ready_pods()
    release.kubectl("delete", "pods", "martlet-broker-0", "martlet-broker-2", "--wait=false")
    release.await_pods(2, other_than=old.values())

    # Broker 1 falls behind, and stays ready.
    throttled = [f"--config={role}.replication.throttled.replicas=*" for role in ["leader", "follower"]]
    release.tool("topics", "--create", "--topic=birds", "--replica-assignment=2:0:1", *throttled)
    throttle = ["configs", "--alter", "--entity-type=brokers", "--entity-name=2"]
    release.tool(*throttle, "--add-config=leader.replication.throttled.rate=1000")
    hung = f"{release.name}_martlet-broker-1"
    release.engine.run("podman", "pause", hung)
    assert "pre-upgrade" in release.deploy(values | {"config": {"num.partitions": 2}}, code=1)
    assert "martlet-broker-1 is down" in release.hook_failure("check-nodes")
    release.tool(
        "producer-perf-test", "--topic=birds", "--num-records=100", "--record-size=100000", "--throughput=-1",
        pod="martlet-broker-2")
    release.engine.run("podman", "unpause", hung)
    release.wait_for(lambda: len(release.ready_brokers()) == 3, "ready brokers")
    assert "pre-upgrade" in release.deploy(values | {"config": {"num.partitions": 2}}, code=1)
    assert "replicas that are out of sync" in release.hook_failure("check-nodes")

    # The disruption budget permits a drain, because all pods are ready.
    old = release.ready_pods()
    drain = ["drain", "host-0", "--pod-selector=app.kubernetes.io/component=broker", "--delete-emptydir-data"]
    assert "to terminate" in release.kubectl(*drain, "--timeout=10s", code=1)
    release.await_log("martlet-broker-0", f"{WAITING} broker 1 has replicas that are out of sync")
    release.tool("console-producer", "--topic=birds", input="swift\n")

    # The waiting pod lets the one that is behind restart.
    release.kubectl("delete", "pod", "martlet-broker-1", "--timeout=120s")
    assert release.objects("pods")["martlet-broker-0"]["metadata"]["uid"] == old["martlet-broker-0"]
    release.tool(*throttle, "--delete-config=leader.replication.throttled.rate")
    release.await_pods(2, other_than=old.values())
    load.finish()
    assert release.most_brokers_down() == 1


def test_override_and_uninstall_end_the_wait(release):
    release.deploy({}, "--wait")
    values = {"maintenance": ["broker-0"]}
    release.deploy(values)
    release.kubectl("delete", "pod", "martlet-broker-0")
    release.await_log("martlet-broker-0", "held for maintenance")
    old = release.ready_pods()
    values |= {"config": {"num.partitions": 2}}
    release.deploy(values)
    release.await_log("martlet-broker-2", WAITING)

    # A lower pod can get the new values while the highest one waits.
    release.kubectl("delete", "pod", "martlet-broker-0")
    release.await_log("martlet-broker-0", "held for maintenance")
    pods, revisions = release.objects("pods"), release.objects("statefulsets")["martlet-broker"]["status"]
    assert pods["martlet-broker-0"]["metadata"]["labels"]["controller-revision-hash"] == revisions["updateRevision"]
    assert pods["martlet-broker-2"]["metadata"]["uid"] == old["martlet-broker-2"]

    release.deploy(values | {"restartGuard": {"enabled": False}})
    release.await_pods(2, other_than=old.values())
    assert release.most_brokers_down() == 2
    release.deploy(values)
    release.helm("uninstall", "martlet")
    release.wait_for(lambda: not release.objects("pods"), "removal of the pods")


def test_tls_is_switched_on_with_an_outage(release):
    values = {"connect": ON | {"replicas": 1}, "console": ON}
    release.deploy(values, "--wait")
    release.tool("console-producer", "--topic=birds", input="swift\n")
    old = release.ready_pods()
    release.deploy(values | {"tls": ON, "restartGuard": {"enabled": False}}, "--no-hooks")
    release.kubectl("delete", "pods", "--selector=app.kubernetes.io/component=broker", "--wait=false")
    release.await_pods(5, other_than=old.values())
    assert release.tool("console-consumer", "--topic=birds", "--from-beginning", "--max-messages=1") == "swift\n"

    # Without sasl, the console shows Connect's plugins.
    console = next(name for name in release.ready_pods() if "console" in name)
    path = "/console/api/connector-plugins"
    plugins = functools.partial(release.https, "martlet-console", 8082, console, path, user=None)
    release.wait_for(lambda: "FileStreamSource" in plugins()[1], "plugins")


def test_bad_upgrade_rolls_back_by_itself(release):
    release.deploy(ORDERS, "--wait")
    load, old = Load(release, ORDERS, "orders"), release.ready_pods()
    broken = ORDERS | {"config": {"num.partitions": "many"}}
    assert "rolled back" in release.deploy(broken, "--rollback-on-failure", "--timeout=45s", code=1)
    release.await_pods(1, other_than=old.values())

    # A second upgrade is a repair too, because the broken pod is the first to be replaced.
    old = release.ready_brokers()
    release.deploy(broken)
    release.await_log("martlet-broker-2", "many")
    release.deploy(ORDERS | {"config": {"num.partitions": 2}})
    release.await_replacement(old)
    load.finish()
    assert release.most_brokers_down() == 1


def test_min_isr_follows_the_values_but_not_over_an_operator(release):
    def upgrade(config, brokers=1):
        release.deploy(SINGLE | {"brokers": {"replicas": brokers}, "config": config}, "--wait")

    release.deploy(SINGLE, "--wait", chart=release.released_chart())
    upgrade({"min.insync.replicas": 2})
    await_min_isr(release, 2)
    upgrade({})
    await_min_isr(release, 1)
    release.tool("configs", "--alter", "--broker-defaults", "--add-config=min.insync.replicas=3")
    upgrade({}, brokers=3)
    release.await_log("martlet-broker-0", "give min.insync.replicas=2, but the cluster's dynamic config overrides")
    assert min_isr(release) == 3
    # The number is the same as before, so this restarts nothing.
    upgrade({"min.insync.replicas": 2}, brokers=3)
    release.kubectl("delete", "pod", "martlet-broker-2")
    await_min_isr(release, 2)


def test_helm_test_fails_while_a_partition_is_offline(release):
    release.deploy({"brokers": {"replicas": 3}, "restartGuard": {"enabled": False}}, "--wait")
    release.tool("topics", "--create", "--topic=birds", "--replica-assignment=2")
    release.helm("test", "martlet")
    release.kubectl("scale", "statefulset", "martlet-broker", "--replicas=2")
    release.wait_for(lambda: release.tool("topics", "--describe", "--unavailable-partitions"), "an offline partition")
    release.helm("test", "martlet", code=1)
    state = release.objects("pods")["martlet-test"]["status"]["containerStatuses"][0]["state"]
    assert "Partitions have no leader" in state["terminated"]["message"]


def test_shorter_retention_needs_permission(release):
    def values(retention_ms, **more):
        topics = [{"name": "orders", "partitions": 1, "configs": {"retention.ms": retention_ms}}]
        return SINGLE | {"provisioning": {"cluster": {"topics": topics}} | more}

    def retention():
        return release.tool("configs", "--describe", "--entity-type=topics", "--entity-name=orders")

    release.deploy(values(7_200_000))
    release.tool("console-producer", "--topic=orders", input="swift\n")
    assert "martlet-provision" in release.deploy(values(3_600_000), code=1)
    assert "retention.ms=7200000" in retention()
    release.deploy(values(3_600_000, allowDataLoss=["orders"]))
    assert "retention.ms=3600000" in retention()


def test_maintenance_holds_a_pod_for_offline_commands(release):
    release.deploy(SINGLE, "--wait")
    release.tool("console-producer", "--topic=birds", input="swift\n")
    cluster_id = release.cluster_id()
    release.deploy(SINGLE | {"maintenance": ["broker-0"]})
    release.kubectl("delete", "pod", "martlet-broker-0")
    release.await_log("martlet-broker-0", "held for maintenance")
    config = "--config=/tmp/server.properties"
    assert cluster_id in release.execute("martlet-broker-0", "martlet", "storage", "info", config)
    # This command refuses to run beside a node.
    release.execute("martlet-broker-0", "martlet", "metadata-quorum", "recover", config, "--dry-run")
    probes = f"http://{release.address('martlet-broker-0')}:9404"
    assert [release.engine.get(f"{probes}/{path}")[0] for path in ["health", "ready?in-sync"]] == [200, 404]
    release.deploy(SINGLE, "--wait")
    assert release.restarts() == 0

    # The volume outlives the release, and the claim's record of the ID.
    release.helm("uninstall", "martlet")
    release.wait_for(lambda: not release.objects("pods"), "removal of the pods")
    release.kubectl("annotate", "persistentvolumeclaim", "data-martlet-broker-0", "martlet/cluster-id-")
    release.deploy(SINGLE, "--wait")
    release.deploy(SINGLE | {"brokers": {"replicas": 2}}, "--wait")
    assert cluster_id in release.tool("cluster", "cluster-id", pod="martlet-broker-1")
    assert release.tool("console-consumer", "--topic=birds", "--from-beginning", "--max-messages=1") == "swift\n"


def test_add_ons_follow_a_new_ca(release):
    set_certificate(release, certificate(release, "first", names=["martlet-console"]))
    values = SINGLE | {
        "tls": ON | {"existingSecret": "own"}, "sasl": ON, "connect": ON, "console": ON,
        "config": {"martlet.table.warehouse": "/var/lib/martlet/tables"}}
    release.deploy(values)
    release.await_log("martlet-connect-0", "does not cover *.martlet-connect.")

    def change_ca(authority, count):
        set_certificate(release, certificate(release, authority))
        release.wait_for(lambda: release.log("martlet-broker-0").count("ca.crt has changed") == count, "restart")
        release.await_pods(4)
        release.tool("topics", "--create", "--if-not-exists", "--topic=orders", *TABLE)
        release.tool("console-producer", "--topic=orders", input="swift\n")
        release.await_table("orders", count)
        console = next(name for name in release.ready_pods() if "console" in name)
        release.wait_for(lambda: "orders" in release.https("martlet-console", 8082, console, "/topics")[1], "console")
        check_connect_forwards(release, authority)

    change_ca("second", 1)
    change_ca("third", 2)
    assert release.log("martlet-broker-0").count("started the table writer") == 2
    assert release.restarts() == 0

    status, metrics = release.engine.get(f"http://{release.address('martlet-connect-0')}:9404/cgi-bin/metrics")
    assert status == 200 and "martlet_connect_worker_problems" in metrics
    zombies = release.execute("martlet-connect-0", "ps", "-o", "stat").count("Z")
    assert zombies < 2, "the probes leave processes behind"

    # A worker without its broker is alive, but not ready.
    release.deploy(values | {"maintenance": ["broker-0"]})
    release.kubectl("delete", "pod", "martlet-broker-0")
    release.wait_for(lambda: "martlet-connect-0" not in release.ready_pods(), "unready worker")
    assert release.engine.get(f"http://{release.address('martlet-connect-0')}:9404/cgi-bin/live")[0] == 200


def test_pods_take_more_containers_and_plugins(release, image):
    def container(name, script):
        return {"name": name, "image": image, "command": ["bash", "-c", script],
                "volumeMounts": [{"name": "data", "mountPath": "/var/lib/martlet"}]}

    repository, tag = image.split(":")
    release.deploy(SINGLE | {
        "brokers": {"replicas": 1, "pod": {
            "initContainers": [container("first", "ls /var/lib/martlet > /var/lib/martlet/before")],
            "sidecars": [container("second", "until cat data/meta.properties; do sleep 1; done; sleep infinity")]}},
        # The image of the tests has no Java.
        "connect": ON | {
            "replicas": 1, "java": True, "image": {"repository": repository, "tag": tag},
            "config": {"martlet.connect.java.libs": "", "plugin.path": ""}, "serviceAccount": {"create": True},
            "plugins": [{"name": "birds", "image": image, "path": "/opt/kafka/config"}]}}, "--wait")
    assert release.execute("martlet-broker-0", "cat", "/var/lib/martlet/before") == "before\n"
    release.await_log("martlet-broker-0_second", release.cluster_id())
    metrics = release.engine.get(f"http://{release.address('martlet-connect-0')}:9404/cgi-bin/metrics")[1]
    assert re.search(r"martlet_connect_worker_info.*martlet-connect-0\.[^:]*:8083", metrics)
    release.execute("martlet-connect-0", "diff", "-r", "/opt/kafka/config", "/opt/connectors/birds")
