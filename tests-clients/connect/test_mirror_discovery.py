"""Which topics and groups a mirror finds: internal names, errors that stay with their topic, group or job, outages,
and circles. Also the health endpoints and the restarts of `connect-mirror-maker`."""

import json
import re
import socket
import subprocess

import pytest
from connect_worker import ConnectWorker
from martlet_server import BINARY, free_port, wait_for
from mirror_process import CHECKPOINTS, HEARTBEATS, IDENTITY, SOURCE, MirrorProcess, Site, numbers

TEN = numbers(0, 10)
# Requests to an unreachable cluster fail after seconds, and not after a minute.
BRIEF_TIMEOUTS = {"admin.default.api.timeout.ms": 3000, "admin.request.timeout.ms": 3000}


@pytest.fixture
def east(new_server):
    return Site(new_server("east"))


@pytest.fixture
def west(new_server):
    return Site(new_server("west"))


@pytest.fixture
def start(tmp_path, east, west):
    processes = []

    def start(properties=None, **sites):
        processes.append(MirrorProcess(tmp_path, {"east": east, "west": west} | sites, properties or {}))
        return processes[-1]

    yield start
    for process in processes:
        process.kill()


def settle(mirror, source, target, topic, remote=None):
    """Waits for a complete discovery and copy, by mirroring a new topic."""
    source.create(topic, TEN)
    mirror.copies(target, remote or topic, TEN)


def findings(site, *options):
    done = subprocess.run(
        [BINARY, "doctor", "--bootstrap-server", site.bootstrap, "--seconds", "1", "--json", *options],
        capture_output=True, text=True, check=False)
    return json.loads(done.stdout)["findings"]


def test_an_edited_file_applies_before_any_task_starts(east, west, start):
    east.create("orders", TEN)
    mirror = start()
    mirror.copies(west, "east.orders", TEN)
    mirror.process.terminate()
    assert mirror.process.wait(60) == 0
    east.write("orders", numbers(10, 20))
    settle(start({"topics.exclude": "orders"}), east, west, "later", "east.later")
    assert len(west.read("east.orders")) == 10


@pytest.mark.slow
@pytest.mark.parametrize("is_follower", [True, False])
def test_a_file_that_cannot_be_applied_holds_back_no_task(east, west, start, is_follower):
    """It is a follower's, or it is invalid."""
    topics = [f"t{number}" for number in range(4)]
    for topic in topics:
        east.create(topic, TEN)
    mirror = start({"tasks.max": 4})
    for topic in topics:
        mirror.copies(west, f"east.{topic}", TEN)
    if not is_follower:
        mirror.process.terminate()
        assert mirror.process.wait(60) == 0
    edited = start({"tasks.max": 4} | ({"topics.exclude": "t0"} if is_follower else {"topics": "(t"}))
    edited.until(lambda: re.search("assigned .* and [1-9].* tasks", edited.log()), "tasks of the edited process")
    for topic in topics:
        east.write(topic, numbers(10, 20))
        # A process that held its tasks back would do so for a minute.
        edited.until(lambda topic=topic: numbers(19, 20)[0] in west.read(f"east.{topic}"), "a copy", 40)


# Internal topics


@pytest.mark.parametrize("exclude", [None, pytest.param("__.*", marks=pytest.mark.slow)])
def test_only_mirrormakers_own_internal_topics_are_omitted(east, west, start, exclude):
    copied = ["payments-internal", "payments.internal"]
    omitted = ["mm2-configs.north.internal", "north.checkpoints.internal", "__own", "kept.internal"]
    for topic in copied + omitted:
        east.create(topic, TEN)
    mirror = start({"topics.exclude": exclude, "offset.storage.topic": "east.kept.internal"})
    for topic in copied:
        mirror.copies(west, f"east.{topic}", TEN)
    mirror.recovers()
    remote = {topic for topic in west.topics() if topic.startswith("east.")}
    assert remote - {"east.checkpoints.internal", "east.kept.internal"} == {f"east.{topic}" for topic in copied}
    assert not set(west.read("east.kept.internal")) & set(TEN)


# Errors


def test_an_error_stays_with_its_topic_or_job(east, west, start):
    long = "x" * 247
    for topic in ("orders", long, "uncreatable", "unwritable"):
        east.create(topic, TEN)
    east.create("compacted", TEN, cleanup_policy="compact")
    denials = [(east, "Describe", "--cluster"), (east, "DescribeConfigs", "--topic compacted"),
               (west, "Create", "--topic east.uncreatable --cluster"), (west, "Write", "--topic east.unwritable")]
    # The tool lists ACLs after a change, which needs Describe on the cluster.
    for site, operation, resource in reversed(denials):
        site.deny(operation, resource)
    mirror = start({"sync.topic.acls.enabled": "true"})
    mirror.copies(west, "east.orders", TEN)
    mirror.reports(
        "cannot read the ACLs of cluster east", "sync.topic.acls.enabled=false", f"cannot create topic east.{long}",
        "cannot read the configs of topic compacted", "Allow DescribeConfigs", "cannot create topic east.uncreatable",
        "Allow Create", "cannot write to topic east.unwritable")
    assert not {"east.compacted", "east.uncreatable"} & set(west.topics())
    east.write("orders", numbers(10, 20))
    mirror.copies(west, "east.orders", numbers(0, 20))
    assert f'martlet_connect_connector_retrying{{flow="east->west",connector="{SOURCE}",runtime="native"}} 1' in (
        mirror.request("/metrics")[1])
    for options in ([], ["--connect", f"http://127.0.0.1:{mirror.port}"]):
        assert [one["check"] for one in findings(west, *options)].count("connector-retrying") == 1

    for site, operation, resource in denials:
        site.allow(operation, resource)
    east.admin.delete_topics([long])[long].result(30)
    for topic in ("compacted", "uncreatable", "unwritable"):
        mirror.copies(west, f"east.{topic}", TEN)
    assert west.config("east.compacted", "cleanup.policy") == "compact"
    mirror.recovers()


@pytest.mark.slow
def test_denied_updates_of_a_remote_topic_stop_no_records(east, west, start):
    east.create("orders", TEN)
    east.create("compacted", TEN, cleanup_policy="compact")
    mirror = start()
    mirror.copies(west, "east.compacted", TEN)
    denials = [(west, "Alter", "--topic east.orders"), (west, "AlterConfigs", "--topic east.orders"),
               (east, "DescribeConfigs", "--topic compacted")]
    for site, operation, resource in denials:
        site.deny(operation, resource)
    mirror.reports("cannot read the configs of topic compacted")
    east.grow("orders", 2)
    east.set_config("orders", "retention.ms=86400000")
    east.write("orders", numbers(20, 30), partition=1)
    mirror.reports("cannot grow topic east.orders", "cannot sync the configs of topic east.orders",
                   "sync.topic.configs.enabled=false")
    for topic in ("orders", "compacted"):
        east.write(topic, numbers(10, 20))
        mirror.copies(west, f"east.{topic}", numbers(0, 20))
    assert west.config("east.compacted", "cleanup.policy") == "compact"

    for site, operation, resource in denials:
        site.allow(operation, resource)
    mirror.copies(west, "east.orders", numbers(0, 30))
    mirror.until(lambda: west.config("east.orders", "retention.ms") == "86400000", "synced config")


@pytest.mark.slow
def test_a_remote_topic_that_becomes_unwritable_releases_its_task(east, west, start):
    for topic in ("denied", "orders"):
        east.create(topic, TEN)
    mirror = start()
    mirror.copies(west, "east.denied", TEN)
    west.deny("Write", "--topic east.denied")
    for topic in ("denied", "orders"):
        east.write(topic, numbers(10, 20))
    mirror.reports("cannot write to topic east.denied")
    east.write("orders", numbers(20, 30))
    mirror.copies(west, "east.orders", numbers(0, 30))
    west.allow("Write", "--topic east.denied")
    mirror.copies(west, "east.denied", numbers(0, 20))


@pytest.mark.slow
def test_acls_that_the_target_rejects_stop_no_records(east, west, start):
    east.create("orders", TEN)
    east.server.acls("--add --allow-principal User:shop --operation Read --topic orders")
    west.deny("Alter", "--cluster")
    mirror = start({"sync.topic.acls.enabled": "true"})
    mirror.copies(west, "east.orders", TEN)
    mirror.reports("cannot create the ACLs of topic east.orders", "sync.topic.acls.enabled=false")


@pytest.mark.slow
def test_a_hidden_topic_or_group_stays_assigned_and_a_deleted_one_does_not(east, west, start):
    for topic in ("hidden", "deleted"):
        east.create(topic, TEN)
    east.commit("shop", "hidden", 10)
    mirror = start()
    mirror.until(lambda: west.committed("shop", "east.hidden") == 10, "translated offset")
    mirror.copies(west, "east.deleted", TEN)
    denials = ["--topic hidden", "--group shop --cluster"]
    for resource in denials:
        east.deny("Describe", resource)
    mirror.reports("cannot describe topic hidden", "topics.exclude")
    mirror.reports("cannot describe group shop", "groups.exclude", connector=CHECKPOINTS)
    assert len(mirror.status(CHECKPOINTS)["tasks"]) == 1
    east.admin.delete_topics(["deleted"])["deleted"].result(30)
    settle(mirror, east, west, "new", "east.new")
    assert "topic hidden" in mirror.trace() and "topic deleted" not in mirror.trace()

    for resource in denials:
        east.allow("Describe", resource)
    east.write("hidden", numbers(10, 20))
    mirror.copies(west, "east.hidden", numbers(0, 20))
    east.commit("shop", "hidden", 20)
    mirror.until(lambda: west.committed("shop", "east.hidden") == len(west.read("east.hidden")), "translated offset")
    mirror.recovers()
    mirror.recovers(CHECKPOINTS)


@pytest.mark.slow
def test_a_named_topic_or_group_that_is_denied_at_the_start_needs_no_refresh(east, west, start):
    east.create("orders", TEN)
    east.commit("shop", "orders", 10)
    east.commit("a,b", "orders", 10)
    east.deny("Describe", "--topic orders --group shop --cluster")
    disabled = {f"{job}.enabled": "false" for job in ("refresh.topics", "refresh.groups", "sync.topic.configs")}
    mirror = start({"topics": "orders, absent", "groups": "shop, absent, a.b"} | disabled)
    mirror.reports("cannot describe topic orders")
    mirror.reports("cannot describe group shop", "offsets of group 'a,b'", connector=CHECKPOINTS)
    assert "absent" not in mirror.trace() + mirror.trace(CHECKPOINTS)
    east.allow("Describe", "--topic orders --group shop --cluster")
    mirror.copies(west, "east.orders", TEN)
    mirror.until(lambda: west.committed("shop", "east.orders") == 10, "translated offset")


@pytest.mark.parametrize("at_start", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_discovery_continues_after_an_outage_of_the_source(east, west, start, at_start):
    east.create("orders", TEN)
    if at_start:
        east.server.stop()
    mirror = start(BRIEF_TIMEOUTS)
    if not at_start:
        mirror.copies(west, "east.orders", TEN)
        east.server.kill()
    mirror.reports("cannot list the topics of cluster east")
    mirror.reports("cannot list the groups of cluster east", connector=CHECKPOINTS)
    east.start()
    east.grow("orders", 2)
    east.write("orders", numbers(10, 20), partition=1)
    mirror.copies(west, "east.orders", numbers(0, 20))
    settle(mirror, east, west, "new", "east.new")
    east.commit("late", "new", 10)
    mirror.until(lambda: west.committed("late", "east.new") == len(west.read("east.new")), "translated offset")
    mirror.recovers()


@pytest.mark.slow
def test_discovery_continues_after_an_outage_of_the_target(east, west, start):
    east.create("orders", TEN)
    mirror = start(BRIEF_TIMEOUTS)
    mirror.copies(west, "east.orders", TEN)
    west.server.kill()
    east.create("new", TEN)
    mirror.until(lambda: "cannot describe the" in mirror.log(), "failed refresh")
    west.start()
    mirror.copies(west, "east.new", TEN)


@pytest.mark.slow
def test_heartbeats_wait_for_their_topic(east, west, start):
    west.deny("Create", "--topic heartbeats --cluster")
    mirror = start({"east->west.emit.heartbeats.enabled": "true"})
    mirror.until(lambda: "cannot create topic heartbeats" in mirror.log(), "error")
    assert "heartbeats" not in west.topics()
    west.allow("Create", "--topic heartbeats --cluster")
    mirror.until(lambda: west.read("heartbeats"), "heartbeat")
    assert west.config("heartbeats", "cleanup.policy") == "compact"
    assert "restarting the failed" not in mirror.log()
    mirror.recovers(HEARTBEATS)


@pytest.mark.slow
def test_a_flow_that_cannot_start_is_retried_while_the_others_run(east, west, start):
    east.create("orders", TEN)
    east.deny("Read", "--topic mm2-configs.west.internal")
    east.deny("Create", "--topic mm2-offsets.west.internal --cluster")
    mirror = start({"emit.heartbeats.enabled": "true"})
    mirror.copies(west, "east.orders", TEN)
    mirror.until(lambda: "cannot start flow west->east" in mirror.request("/health")[1], "unhealthy flow")
    assert mirror.request("/health")[0] == 500
    assert mirror.status(HEARTBEATS, "west->east")["connector"]["state"] == "FAILED"
    labels = f'flow="west->east",connector="{HEARTBEATS}",runtime="native",status="failed"'
    assert labels in mirror.request("/metrics")[1]
    east.allow("Read", "--topic mm2-configs.west.internal")
    east.allow("Create", "--topic mm2-offsets.west.internal --cluster")
    mirror.until(lambda: east.read("heartbeats"), "heartbeat")
    mirror.until(lambda: mirror.request("/health")[0] == 200, "health")


def test_the_process_exits_if_no_enabled_flow_can_start(start):
    mirror = start({"west.config.storage.replication.factor": 3, "config.storage.replication.factor": None,
                    "east.config.storage.replication.factor": 1, "emit.heartbeats.enabled": "true"})
    assert mirror.process.wait(90) == 1 and "config.storage.replication.factor" in mirror.log(), mirror.log()


def test_a_signal_ends_a_start_that_waits_for_its_cluster(west, start):
    west.server.stop()
    mirror = start({"west.admin.default.api.timeout.ms": 3_600_000})
    mirror.until(lambda: mirror.request("/health")[0] == 503, "starting process")
    mirror.process.terminate()
    assert mirror.process.wait(60) == 0, mirror.log()


# Circles


def test_identity_in_both_directions_omits_only_the_topics_that_would_circle(east, west, start):
    east.create("shared", TEN)
    west.create("shared")
    west.create("refunds", TEN)
    mirror = start(IDENTITY | {"west->east.enabled": "true", "emit.heartbeats.enabled": "true",
                               "east->west.topics": "shared, orders.*", "west->east.topics": "shared, refunds"})
    mirror.reports("topic shared is not mirrored", "through east->west, west->east", "topics.exclude")
    mirror.reports("topic shared is not mirrored", flow="west->east")
    mirror.copies(east, "refunds", TEN)
    mirror.until(lambda: west.read("east.heartbeats"), "mirrored heartbeat")
    settle(mirror, east, west, "orders")
    assert east.read("shared") == TEN and west.read("shared") == []
    assert "heartbeats" not in mirror.trace()


@pytest.mark.slow
def test_a_ring_of_identity_flows_is_rejected(east, west, start, new_server):
    north = Site(new_server("north"))
    east.create("shared", TEN)
    mirror = start(IDENTITY | {"west->north.enabled": "true", "north->east.enabled": "true",
                               "north->east.topics.exclude": "orders"}, north=north)
    mirror.reports("topic shared is not mirrored", "through east->west, west->north, north->east")
    settle(mirror, east, north, "orders")
    assert east.read("shared") == TEN and east.read("orders") == TEN and "shared" not in west.topics()


@pytest.mark.slow
def test_a_flow_within_one_cluster_does_not_copy_its_copies(east, start):
    east.create("orders", TEN)
    # Another spelling of the address, so that only the cluster itself shows that it is the same.
    mirror = start({"west.bootstrap.servers": f"localhost:{east.server.port}",
                    "east->west.emit.heartbeats.enabled": "true"})
    mirror.copies(east, "east.orders", TEN)
    mirror.reports("topic east.orders is not mirrored", "writes to the cluster that it reads from")
    mirror.until(lambda: east.read("east.heartbeats"), "mirrored heartbeat")
    settle(mirror, east, east, "new", "east.new")
    assert not [topic for topic in east.topics() if topic.startswith("east.east.")]
    assert "heartbeats" not in mirror.trace()


@pytest.mark.slow
def test_two_clusters_with_the_same_id_are_not_a_circle(start, new_server, tmp_path):
    sites = {}
    for alias in ("east", "west"):
        server = new_server(f"twin-{alias}")
        file = tmp_path / f"{alias}.properties"
        file.write_text(f"process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n"
                        f"listeners=PLAINTEXT://{server.bootstrap},CONTROLLER://127.0.0.1:{(port := free_port())}\n"
                        f"controller.quorum.voters=1@127.0.0.1:{port}\nlog.dirs={server.overrides['log.dirs']}\n"
                        "offsets.topic.replication.factor=1\n")
        subprocess.run([BINARY, "storage", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", file], check=True)
        server.overrides |= dict(line.split("=", 1) for line in file.read_text().splitlines())
        sites[alias] = Site(server)
    assert len({site.admin.list_topics(timeout=30).cluster_id for site in sites.values()}) == 1
    sites["west"].create("orders")
    mirror = start(IDENTITY, **sites)
    settle(mirror, sites["east"], sites["west"], "orders")
    mirror.recovers()


@pytest.fixture
def new_worker(tmp_path):
    workers = []

    def start(site, *connectors):
        raw = "org.apache.kafka.connect.converters.ByteArrayConverter"
        workers.append(ConnectWorker(
            tmp_path / f"worker-{len(workers)}", site.bootstrap, key_converter=raw, value_converter=raw))
        return workers[-1].start(*connectors)

    yield start
    for worker in workers:
        worker.kill()


def connector(name, source, target, properties):
    return {
        "name": name, "connector.class": SOURCE, "source.cluster.bootstrap.servers": source.bootstrap,
        "target.cluster.bootstrap.servers": target.bootstrap, "replication.factor": 1,
        "emit.offset-syncs.enabled": "false", "refresh.topics.interval.seconds": 1} | properties


def wait_for_trace(worker, name, text):
    wait_for(lambda: text in worker.get(f"/connectors/{name}/status")["connector"].get("trace", ""), text, 60)


def test_a_worker_rejects_circles_among_its_connectors(east, west, new_worker):
    for topic in ("misplaced", "shared", "renamed"):
        west.create(topic, TEN)
    router = {"transforms": "copy", "transforms.copy.type": "org.apache.kafka.connect.transforms.RegexRouter",
              "transforms.copy.regex": "(.*)", "transforms.copy.replacement": "$1-copy"}
    worker = new_worker(
        west,
        # Without an override, its producer writes to the worker's cluster, which is its source.
        connector("misplaced", west, east, IDENTITY | {"topics": "misplaced"}),
        connector("renamed", west, west, IDENTITY | {"topics": "renamed"} | router),
        connector("in", east, west, IDENTITY | {"topics": "shared"}),
        connector("out", west, east, IDENTITY | {
            "topics": "shared", "producer.override.bootstrap.servers": east.bootstrap}))
    wait_for_trace(worker, "misplaced", "writes to the cluster that it reads from")
    wait_for_trace(worker, "out", "topic shared is not mirrored")
    wait_for(lambda: west.read("renamed-copy") == TEN, "renamed records", 60)
    assert west.read("misplaced") == TEN and west.read("shared") == TEN and east.read("shared") == []


@pytest.mark.slow
def test_workers_that_keep_the_default_aliases_stop_after_one_round(east, west, new_worker):
    east.create("orders", TEN)
    forth = new_worker(west, connector("forth", east, west, {}))
    new_worker(east, connector("back", west, east, {}))
    wait_for_trace(forth, "forth", "topic source.source.orders is not mirrored")
    wait_for(lambda: west.read("source.orders") == TEN, "records", 60)
    assert "source.source.source.orders" not in west.topics()


# Health


def test_a_failed_task_is_shown_and_restarted(east, west, start):
    east.create("old", TEN)
    west.create("east.old", message_timestamp_before_max_ms="1")
    mirror = start({"sync.topic.configs.enabled": "false"})
    labels = f'{{flow="east->west",connector="{SOURCE}",runtime="native"'
    mirror.until(lambda: f'kafka_connect_connector_task_status{labels},status="failed",task="0"}} 1'
                 in mirror.request("/metrics")[1], "failed task in the metrics")
    mirror.until(lambda: "east.old" in "".join(task.get("trace", "") for task in mirror.status()["tasks"]), "trace")
    found = mirror.until(lambda: [one for one in findings(west) if "task 0 has failed" in json.dumps(one)], "finding")
    assert "east->west" in json.dumps(found) and "curl" not in json.dumps(found)
    west.set_config("east.old", "message.timestamp.before.max.ms=86400000")
    mirror.copies(west, "east.old", TEN)
    mirror.recovers()
    assert f'martlet_connect_task_recent_exits{labels},task="0"}} 0' not in mirror.request("/metrics")[1]
    assert not [one for one in findings(west) if "Mirror" in json.dumps(one)]

    assert mirror.request("/health")[0] == 200
    assert f"east->west.{SOURCE}" in json.loads(mirror.request("/connectors?expand=status")[1])
    for method, path in [("GET", "/connectors?expand=info"), ("GET", f"/connectors/{SOURCE}/config"),
                         ("PUT", f"/connectors/{SOURCE}/pause"), ("DELETE", f"/connectors/{SOURCE}"),
                         ("PUT", "/admin/loggers/root")]:
        assert mirror.request(path, method)[0] == 405, path
    mirror.process.terminate()
    assert mirror.process.wait(60) == 0


@pytest.mark.slow
def test_a_failed_connector_is_restarted(east, west, start, tmp_path):
    east.create("orders", TEN)
    secrets = tmp_path / "secrets.properties"
    secrets.write_text("topics=orders\n")
    mirror = start({"topics": f"${{file:{secrets}:topics}}"})
    mirror.copies(west, "east.orders", TEN)
    mirror.process.terminate()
    assert mirror.process.wait(60) == 0
    secrets.write_text("topics=(\n")
    mirror = start({"topics": f"${{file:{secrets}:topics}}", "listeners": f"http://127.0.0.1:{mirror.port}"})
    mirror.until(lambda: f"restarting the failed connector {SOURCE}" in mirror.log(), "restart")
    secrets.write_text("topics=orders,new\n")
    settle(mirror, east, west, "new", "east.new")


def test_a_rejected_config_is_shown(start):
    mirror = start({"topics": "("})
    mirror.until(lambda: "Invalid regular expression" in mirror.trace(), "trace")
    assert mirror.status()["connector"]["state"] == "FAILED" and mirror.request("/health")[0] == 500


@pytest.mark.slow
def test_the_listener_is_optional_and_its_port_may_be_taken(east, west, start):
    east.create("orders", TEN)
    mirror = start({"dedicated.mode.enable.internal.rest": None})
    mirror.copies(west, "east.orders", TEN)
    assert mirror.request("/health")[0] == 0
    mirror.process.terminate()
    assert mirror.process.wait(60) == 0
    with socket.create_server(("127.0.0.1", mirror.port)):
        other = start({"listeners": f"http://127.0.0.1:{mirror.port}"})
        other.port = mirror.port
        settle(other, east, west, "new", "east.new")
        assert "mirroring without health endpoints" in other.log()
    other.until(lambda: other.request("/health")[0] == 200, "health")


@pytest.mark.slow
def test_the_listener_requires_the_configured_credentials(start, tmp_path, monkeypatch):
    (tmp_path / "users").write_text("alice=secret\n")
    (tmp_path / "jaas.conf").write_text(
        "KafkaConnect { org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule required "
        f'file="{tmp_path / "users"}"; }};\n')
    monkeypatch.setenv("KAFKA_OPTS", f"-Djava.security.auth.login.config={tmp_path / 'jaas.conf'}")
    mirror = start({"rest.extension.classes": "BasicAuthSecurityRestExtension"})
    assert mirror.until(lambda: mirror.request("/metrics")[0], "listener") == 401
    assert mirror.request("/connectors?expand=status")[0] == 401
