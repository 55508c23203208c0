"""Separators with nothing between them, and numbers at their limits, wherever users give text: each is taken or
refused, and the process lives on."""

import itertools

import pytest
from connect_worker import ConnectWorker
from test_rest import V2, gateway  # noqa: F401

ODD = ["", " ", *";,:=/.*$%[]{}()\\'\"@?&-", ",,", "=,=", ":,:", "a:", ":a", "a=", "${", "${}", "${:}", "%zz",
       "0", "-1", "2147483647", "9223372036854775807", "-9223372036854775808", "1e999", "NaN"]
# What follows the scheme of an address. Configs are only checked here: nothing connects.
ODD_PLACES = ["", ":", "/", "@", "[", "[]", "h:", "h:99999", *(f"h:1/d?{text}" for text in ("", "=", "&", "=&=", "%"))]
# Values without which the other keys are not looked at.
REQUIRED = {
    "connection.url": "jdbc:postgresql://h/d", "http.api.url": "http://h", "activemq.url": "tcp://h:1",
    "mqtt.server.uri": "tcp://h:1", "format.class": "io.confluent.connect.s3.format.json.JsonFormat", "mode": "bulk",
    "flush.size": "1", "port": "1", "spec": "a:int8", "operation": "copy", "target.type": "unix"}
# Validation contacts the external system only if the config has no errors. The worker's policy forbids this override,
# so no odd value makes a config valid.
NEVER_VALID = {"admin.override.client.id": "odd"}
SCHEMES = ["jdbc:postgresql://", "http://", "tcp://", "amqp://", "failover:(tcp://"]


def test_headers_of_the_gateway(gateway, new_topic):  # noqa: F811
    topic = new_topic()
    instance = "/consumers/odd/instances/one"
    assert gateway.ask("POST", "/consumers/odd", {"name": "one"}, Content_Type=V2)[0] == 200
    requests = [("GET", f"{instance}/records", None), ("POST", f"/topics/{topic}", '{"records":[]}'),
                ("POST", "/subjects/odd/versions", "{}"), ("POST", "/console/api/topics", "{}")]
    names = ["Accept", "Content-Type", "Authorization", "Origin", "Host"]
    for (method, path, body), name, text in itertools.product(requests, names, ODD):
        connection = gateway.connect()
        connection.request(method, path, body, {name: text})
        assert connection.getresponse().status < 500, f"{method} {path} with {name}: {text}"
        connection.close()
    assert gateway.ask("DELETE", instance)[0] == 204


def test_the_longest_interval_means_never(new_server, tmp_path):
    node = new_server()
    node.start()
    worker = ConnectWorker(tmp_path / "worker", node.bootstrap).start()
    config = {"source.cluster.alias": "a", "target.cluster.alias": "b", "topics": "none"} | {
        f"{side}.cluster.bootstrap.servers": node.bootstrap for side in ("source", "target")} | {
        f"{topic}.topic.replication.factor": 1 for topic in ("checkpoints", "heartbeats", "offset-syncs")} | {
        f"{work}.interval.seconds": str(2**63 - 1) for work in (
            "refresh.topics", "refresh.groups", "sync.topic.configs", "sync.topic.acls", "emit.checkpoints",
            "emit.heartbeats")}
    try:
        for kind in ("Source", "Checkpoint", "Heartbeat"):
            worker.call("PUT", f"/connectors/{kind}/config", config | {
                "connector.class": f"org.apache.kafka.connect.mirror.Mirror{kind}Connector"}, 201)
        worker.wait_for_states("Heartbeat", "RUNNING", "RUNNING")
        worker.stop()
    finally:
        worker.kill()


def odd_configs(worker):
    """Of each connector and transformation, with one odd value each."""
    for plugin in worker.get("/connector-plugins?connectorsOnly=false"):
        name = plugin["class"]
        if plugin["type"] in ("source", "sink"):
            prefix, config = "", {"connector.class": name}
        elif plugin["type"] == "transformation":
            prefix, config = "transforms.t.", {
                "connector.class": "FileStreamSinkConnector", "transforms": "t", "transforms.t.type": name}
        else:
            continue
        keys = worker.get(f"/connector-plugins/{name}/config")
        config = {"name": "odd", "topics": "t", "connection.user": "me"} | {
            prefix + key["name"]: REQUIRED.get(key["name"], "abc") for key in keys if key["required"]} | config
        config |= NEVER_VALID
        for key in keys:
            is_address = key["name"].endswith(("url", "uri"))
            places = ["".join(pair) for pair in itertools.product(SCHEMES, ODD_PLACES)] if is_address else []
            for text in ODD + places if key["name"] != "connector.class" else []:
                yield config, {prefix + key["name"]: text}


@pytest.mark.slow
@pytest.mark.soak_only
def test_configs_of_connectors(server, tmp_path):
    worker = ConnectWorker(tmp_path, server.bootstrap, connector_client_config_override_policy="None").start()
    try:
        for config, odd in odd_configs(worker):
            path = f"/connector-plugins/{config['connector.class']}/config/validate"
            try:
                status, answer, _ = worker.request("PUT", path, config | odd)
            except OSError as error:
                pytest.fail(f"{odd} of {config}: {error}\n{worker.tail()}")
            assert status == 400 or (status == 200 and answer["error_count"]), f"{odd} of {config}: {answer}"
    finally:
        worker.kill()
