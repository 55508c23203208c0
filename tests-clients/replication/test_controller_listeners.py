"""Controllers move from a plaintext listener to TLS in three rolling restarts, as securing-a-cluster.md describes."""

import subprocess

import pytest

import linking
from certificates import Authority
from martlet_server import BINARY, free_port
from numbered_load import Load, check


def random_id():
    return subprocess.check_output([BINARY, "storage", "random-uuid"], text=True).strip()


@pytest.mark.slow
@pytest.mark.parametrize("dynamic", [True, False], ids=["dynamic", "static"])
def test_the_quorum_moves_to_tls_under_load(new_cluster, tmp_path, dynamic):
    authority = Authority(tmp_path / "certificates")
    authority.sign("node")
    cluster = new_cluster(dynamic=dynamic, **{
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,QUORUM:SSL",
        "ssl.keystore.location": authority.path("node.store.pem"),
        "ssl.truststore.location": authority.path("ca.pem"), "ssl.client.auth": "required"})
    voters = ",".join(f"{node.number}@127.0.0.1:{node.controller_port}:{random_id()}" for node in cluster.nodes)
    for node in cluster.nodes:
        node.format(*["--initial-controllers", voters] * dynamic)
        node.spawn()
    cluster.healed(120)
    linking.create_topic(cluster, "load")
    load = Load(cluster, "load", 0, pause=0.02)
    load.start()

    ports = {node: {"CONTROLLER": node.controller_port, "QUORUM": free_port()} for node in cluster.nodes}
    for names in ["CONTROLLER", "QUORUM"], ["QUORUM", "CONTROLLER"], ["QUORUM"]:
        quorum = ",".join(
            f"{'' if dynamic else f'{node.number}@'}127.0.0.1:{own[names[0]]}" for node, own in ports.items())
        for node, own in ports.items():
            listeners = ",".join(
                [f"PLAINTEXT://127.0.0.1:{node.port}", *(f"{name}://127.0.0.1:{own[name]}" for name in names)])
            node.stop()
            node.write_config({
                "listeners": listeners, "advertised.listeners": listeners,
                "controller.listener.names": ",".join(names), cluster.quorum_key: quorum})
            node.start(120)
            cluster.healed(120)
    linking.create_topic(cluster, "afterwards")
    load.ending.set()
    load.join()
    assert load.failed == []
    check(cluster, [load])
