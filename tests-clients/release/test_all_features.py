"""All features together on four nodes with mutual TLS, SCRAM and ACLs, under the faults of the chaos test.

SECONDS sets the duration and SEED the faults; FAULTS=kill,wipe runs the named faults in turn. After each fault, the
cluster must heal and every workload must continue. Martlet's own verifications run among the faults, and must find no
difference. At the end, every record must be accounted for.

For the middle 70 % of the time, one node is neither killed nor stopped, and its use of resources must level off.
"""

import contextlib
import itertools
import os
import random
import re
import time

import pytest

import expiry_workloads
import linking
import numbered_load
import resource_use
import test_chaos
import tiered
import workloads
from balancer_workload import Balancer
from secured_cluster import SecuredCluster

SECONDS = float(os.environ.get("SECONDS", "3600"))
SEED = os.environ.get("SEED", "features")
WORKLOADS = [
    workloads.Numbered, workloads.Transactions, workloads.Queue, workloads.Compaction, workloads.Tiering,
    workloads.Link, workloads.Capture, workloads.Table, expiry_workloads.Expiry, expiry_workloads.LocalExpiry]
ROLES = ["broker,controller"] * 3 + ["broker"]
# These expect the replicas to stay where they are.
WITHOUT_MOVES = {"damage", "reassign", "scrub", "compare_replicas"}
SETTINGS = test_chaos.CLUSTER | {
    "martlet.admin.listener": "", "offsets.topic.num.partitions": 3, "log.cleaner.backoff.ms": 1000,
    "remote.log.manager.task.interval.ms": 1000, "log.retention.check.interval.ms": 1000,
    "martlet.remote.backup.interval.ms": 5000, "martlet.remote.recovery.point.interval.ms": 30_000,
    "martlet.remote.delete.delay.ms": 30_000,
    # Everything on disk that grows up to a limit reaches it early in the run.
    "martlet.journal.max.bytes": 8 << 20, "martlet.remote.cache.bytes": 4 << 20, "log.segment.bytes": 1 << 20,
    "offsets.topic.segment.bytes": 1 << 18, "transaction.state.log.segment.bytes": 1 << 18,
}


@pytest.fixture
def cluster(tmp_path):
    cluster = SecuredCluster(tmp_path / "cluster", roles=ROLES, **tiered.in_directory(tmp_path / "store") | SETTINGS)
    yield cluster
    cluster.close()


def schedule(faults):
    """Yields the faults named in FAULTS, or else all of them in a random order, again and again."""
    by_name, chance = {fault.__name__: fault for fault in faults}, random.Random(SEED)
    while True:
        yield from (by_name[name] for name in test_chaos.FAULTS or chance.sample([*by_name], len(by_name)))


@pytest.mark.slow
@pytest.mark.soak_only
@pytest.mark.postgres
@pytest.mark.tables
def test_every_record_is_accounted_for_and_resources_level_off(cluster):
    with workloads.running(cluster, [*WORKLOADS, Balancer], workloads.TIERED) as running:
        balancer = running[-1]
        linking.create_topic(cluster, "archive")
        archive = test_chaos.fill_archive(cluster)
        chance = random.Random(SEED)
        faults = test_chaos.Faults(cluster, chance, cluster.authority, running[0].loads)

        def drain():
            balancer.drain_and_refill(faults.kill)

        own = [function for one in running for function in (*one.faults(), *one.verifications())]
        pending = schedule([*faults.all(), faults.renew_certificates, drain, *own])
        spared, samples, start = chance.choice(cluster.nodes[:3]), [], time.monotonic()
        for number in itertools.count(1):
            begun = time.monotonic() - start
            if begun > SECONDS:
                break
            fault, faults.spared = next(pending), spared if 0.15 <= begun / SECONDS < 0.85 else None
            print(f"{time.strftime('%H:%M:%S')} {number}: {fault.__name__}", end="", flush=True)
            with balancer.paused() if fault.__name__ in WITHOUT_MOVES else contextlib.nullcontext():
                fault()
            cluster.healed(workloads.TIMEOUT)
            workloads.await_progress(running)
            print(f", recovered after {time.monotonic() - start - begun:.1f} s", flush=True)
            if faults.spared:
                samples.append(resource_use.sample(spared))
                print(f"    node {spared.number}: {({name: round(value) for name, value in samples[-1].items()})}")
        if len(samples) >= 3:
            print(f"node {spared.number}, medians of three periods: {resource_use.levels(samples)}")
        workloads.finish(running)
        numbered_load.check(cluster, [archive])
        cluster.stop()
    for node in cluster.nodes:
        assert re.findall("Fatal error.*|Program crashed.*", node.output.read_text(errors="replace")) == []
    if 0.7 * SECONDS >= resource_use.MIN_SECONDS:
        resource_use.check(samples)
    else:
        print("The run was too short to judge whether resources level off.")
