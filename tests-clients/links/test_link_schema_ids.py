"""No schema ID is issued twice after a failover of `_schemas`."""

import concurrent.futures
import json
import urllib.error
import urllib.request

import pytest

from linking import ALONE, OTHER_CLUSTER_ID, Link
from martlet_server import free_port, wait_for
from mirror_process import AUTHORIZER

GAP = 10_000


class Registry:
    def __init__(self, url):
        self.url = url

    def call(self, path, body=None):
        """Returns None if the registry is unavailable or read-only."""
        data = body and json.dumps(body).encode()
        try:
            request = urllib.request.Request(self.url + path, data, {"Content-Type": "application/json"})
            with urllib.request.urlopen(request, timeout=120) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            assert error.code >= 500 or json.load(error)["error_code"] == 42205
        except OSError:
            pass
        return None

    def register(self, subject):
        """Returns the ID of a schema that only this subject has."""
        body = {"schema": json.dumps({"type": "fixed", "size": 1, "name": subject.rpartition(":")[2]})}
        return wait_for(lambda: self.call(f"/subjects/{subject}/versions", body), f"ID of {subject}", 180, 0.05)["id"]

    def reach(self, subjects):
        wait_for(lambda: self.call("/subjects?subjectPrefix=:*:") == sorted(subjects), f"subjects {subjects}", 120, 0.1)


def start(new_cluster, name, **settings):
    url = f"http://127.0.0.1:{free_port()}"
    cluster = new_cluster(1, name, **ALONE | {"martlet.gateway.listener": url} | settings)
    cluster.start(120)
    registry = Registry(url)
    registry.reach([])
    return cluster, registry


@pytest.fixture
def regions(new_cluster):
    """East has two schemas, which a link has copied to west."""
    (east, first), (west, second) = start(new_cluster, "east"), start(new_cluster, "west", cluster_id=OTHER_CLUSTER_ID)
    assert [first.register("stock"), first.register(":.old:stock")] == [1, 1]
    link = Link(west)
    link.create(east.bootstrap, "--topics", "_schemas")
    second.reach(["stock", ":.old:stock"])
    return east, first, west, second, link


def reverse(old, new, name):
    link = Link(old, name)
    link.create(new.bootstrap, "--topics", "_schemas", verb="reverse")
    return link


def test_ids_skip_those_of_the_lost_region(regions):
    east, first, west, second, link = regions
    link.run("pause")
    assert [first.register(name) for name in ("lost", ":.old:lost", ":.new:lost")] == [2, 2, 1]
    east.node(1).kill()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        racing = pool.submit(second.register, "racing")
        link.run("failover")
        assert racing.result() == GAP + 2
    assert [second.register(":.old:users"), second.register(":.new:users")] == [GAP + 2, GAP + 2]
    west.node(1).kill()
    west.node(1).start(120)
    assert [second.register("later"), second.register("stock")] == [GAP + 3, 1]
    second.reach(["stock", "racing", "later", ":.old:stock", ":.old:users", ":.new:users"])


@pytest.mark.slow
def test_a_promotion_leaves_no_gap(regions):
    *_, second, link = regions
    link.run("promote")
    assert [second.register(name) for name in ("users", ":.old:users", ":.new:users")] == [2, 2, 1]


@pytest.mark.slow
def test_a_second_failover_skips_an_uncopied_gap(regions):
    """East's registry keeps running, with the writer and the state that it had before."""
    east, first, west, second, link = regions
    link.run("pause")
    issued = [1, first.register("lost")]
    link.run("failover")
    link.run("delete")
    back = reverse(east, west, "west")
    first.reach(["stock", ":.old:stock"])
    back.run("pause")
    issued += [second.register("one"), second.register("two")]
    back.run("failover")
    assert first.register("three") >= 2 * GAP > max(issued) > GAP
    first.reach(["stock", "three", ":.old:stock"])


@pytest.mark.slow
def test_a_failback_skips_the_ids_that_it_set_aside(regions):
    east, first, west, _, link = regions
    link.run("pause")
    lost = first.register("lost")
    link.run("failover")
    link.run("delete")
    reverse(east, west, "west").run("promote")
    assert first.register("users") > lost + GAP


@pytest.mark.slow
def test_a_registry_that_may_not_describe_configs_skips_ids_too(new_cluster):
    east, first = start(new_cluster, "east")
    west, second = start(new_cluster, "west", cluster_id=OTHER_CLUSTER_ID, **AUTHORIZER)
    first.register("stock")
    link = Link(west)
    link.create(east.bootstrap, "--topics", "_schemas", settings={"acls": "none"})
    second.reach(["stock"])
    link.run("failover")
    west.node(1).acls("--add --allow-principal User:* --operation All --topic _schemas")
    west.node(1).acls("--add --deny-principal User:* --operation DescribeConfigs --topic _schemas")
    assert [second.register("one"), second.register("two")] == [GAP + 2, GAP + 3]
    assert "epoch/1" in second.call(f"/schemas/ids/{GAP + 1}")["schema"]


@pytest.mark.slow
def test_several_registries_reserve_once(new_cluster):
    east, first = start(new_cluster, "east")
    west = new_cluster(3, "west", cluster_id=OTHER_CLUSTER_ID)
    registries = [Registry(f"http://127.0.0.1:{free_port()}") for _ in west.nodes]
    for node, registry in zip(west.nodes, registries, strict=True):
        node.write_config({"martlet.gateway.listener": registry.url})
    west.start(120)
    first.register("stock")
    for registry in registries:
        registry.reach([])
    link = Link(west)
    link.create(east.bootstrap, "--topics", "_schemas")
    registries[0].reach(["stock"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        racing = [pool.submit(registry.register, f"s{number}") for number, registry in enumerate(registries)]
        link.run("failover")
        assert sorted(one.result() for one in racing) == [GAP + 2, GAP + 3, GAP + 4]
