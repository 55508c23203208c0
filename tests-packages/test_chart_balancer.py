"""Scaling a release of the Helm chart whose balancer is on."""

import json
import re

from release import SECURED, Load

FAST = {"martlet.balance.interval.ms": 1000, "martlet.balance.disk.percent": 100}
MARKS = "martlet.balance.remove.brokers"
THROTTLE = "martlet.balance.bytes.per.second"


def values(brokers, balance="on"):
    return {"controllers": {"replicas": 1}, "brokers": {"replicas": brokers},
            "config": FAST | {"martlet.balance": balance}}


def holders(release):
    """Returns the replicas of each partition."""
    lists = re.findall(r"\tReplicas: ([\d,]+)", release.tool("topics", "--describe"))
    return [sorted(map(int, ids.split(","))) for ids in lists]


def count_replicas(release, broker):
    return sum(broker in replicas for replicas in holders(release))


def marks(release):
    """Returns the marked brokers, and those that the chart has marked."""
    configs = release.tool("configs", "--describe", "--broker-defaults")
    listed = re.search(rf" {MARKS}=(\S*)", configs)
    return listed and listed[1], re.findall(r" helm.marked.broker.(\d+)=", configs)


def set_config(release, setting):
    release.tool("configs", "--alter", "--broker-defaults", f"--add-config={setting}")


def registered(release):
    return len(json.loads(release.tool("cluster", "list-endpoints", "--include-fenced-brokers", "--json")))


def drain_log(release):
    pods = release.objects("pods").items()
    return "".join(release.log(name) for name, pod in pods
                   if "check-scale-down" in name and "deletionTimestamp" not in pod["metadata"])


def test_replicas_follow_the_number_of_brokers(release):
    topics = {"provisioning": {"cluster": {"topics": [{"name": "orders", "partitions": 10}]}}}

    def scale(brokers):
        # YAML reads an unquoted `on` as this boolean.
        release.deploy(SECURED | topics | values(brokers, balance=True), "--wait")

    scale(3)
    load, first = Load(release, SECURED | values(3), "orders"), release.ready_pods()
    scale(5)
    release.wait_for(lambda: min(count_replicas(release, broker) for broker in [3, 4]) >= 5, "share of new brokers")
    load.await_progress()

    scale(3)
    assert holders(release) == [[0, 1, 2]] * 10
    assert registered(release) == 3 and marks(release) == (None, [])
    release.wait_for(lambda: "martlet-broker-3" not in release.objects("pods"), "scale-down")

    # The broker returns with its old volume.
    scale(4)
    release.wait_for(lambda: count_replicas(release, 3) >= 6, "share of the returned broker")
    load.finish()
    assert release.ready_pods().items() >= {(name, uid) for name, uid in first.items() if "broker" in name}
    assert release.restarts() == 0


def test_impossible_drain_fails_the_upgrade(release):
    def failure():
        assert "pre-upgrade" in release.deploy(values(3), code=1)
        assert "martlet-broker-3" in release.ready_pods()
        return release.hook_failure("check-scale-down").splitlines()[-1]

    release.deploy(values(4, balance="off"), "--wait")
    release.tool("topics", "--create", "--topic=birds", "--replica-assignment=3:0")
    release.tool("console-producer", "--topic=birds", input="swift\n")
    assert "Upgrade with the previous brokers.replicas first" in failure()
    set_config(release, "martlet.balance=on")

    release.tool("topics", "--create", "--topic=wide", "--replication-factor=4")
    assert "below the replication factor of these topics: wide." in failure()
    release.tool("topics", "--delete", "--topic=wide")

    release.tool("rebalance", "pause")
    release.tool("topics", "--create", "--topic=strict", "--replica-assignment=3", "--config=min.insync.replicas=2")
    assert "martlet rebalance resume" in failure()
    assert marks(release) == (None, [])
    release.tool("rebalance", "resume")

    assert re.search("cannot leave broker 3: min.insync.replicas exceeds.* the topic strict", failure())
    release.tool("configs", "--alter", "--topic=strict", "--add-config=min.insync.replicas=1")

    release.tool("topics", "--create", "--topic=__CruiseControlMetrics", "--replica-assignment=0")
    assert "Cruise Control" in failure()
    assert marks(release) == ("3", ["3"])
    release.tool("topics", "--delete", "--topic=__CruiseControlMetrics")

    release.deploy(values(3, balance="off"), "--wait")
    assert count_replicas(release, 3) == 0 and registered(release) == 3 and marks(release) == (None, [])
    assert release.tool("console-consumer", "--topic=birds", "--from-beginning", "--max-messages=1") == "swift\n"


def test_abandoned_scale_down_leaves_no_marks(release):
    def time_out(*options):
        assert "pre-upgrade" in release.deploy(values(3), "--timeout=25s", *options, code=1)
        assert len(release.ready_brokers()) == 5

    release.deploy(values(5), "--wait")
    set_config(release, f"{THROTTLE}=1024,{MARKS}=[4,7]")
    release.tool("topics", "--create", "--topic=birds", "--replica-assignment=3:0,3:1,3:2,0:1")
    # The throttle lets the first fetch pass, so the partitions must be larger than that.
    release.tool(
        "producer-perf-test", "--topic=birds", "--num-records=400", "--record-size=100000", "--throughput=-1")
    offsets = release.tool("get-offsets", "--topic=birds")

    time_out()
    assert marks(release) == ("3,4,7", ["3"])
    release.wait_for(lambda: re.search(r"Replicas left: \d.*to drain a broker", drain_log(release)), "progress")
    release.deploy(values(5))
    assert marks(release) == ("4,7", []) and count_replicas(release, 3) > 0

    time_out()
    assert marks(release) == ("3,4,7", ["3"])
    release.helm("rollback", "martlet", "1")
    assert marks(release) == ("4,7", [])

    # The operator's mark on broker 4 ends with that broker.
    time_out()
    release.tool("configs", "--alter", "--broker-defaults", f"--delete-config={THROTTLE}")
    release.deploy(values(3), "--wait")
    assert registered(release) == 3 and marks(release) == ("7", [])
    assert [len(replicas) for replicas in holders(release) if max(replicas) < 3] == [2] * 4
    assert release.tool("get-offsets", "--topic=birds") == offsets
    read = release.tool("console-consumer", "--topic=birds", "--from-beginning", "--max-messages=400")
    assert list(map(len, read.split())) == [100000] * 400
