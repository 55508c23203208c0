"""`martlet tables --describe` says when it could not check a table's connector."""

import json
import signal

import pytest

from connect_worker import DistributedWorker
from martlet_server import wait_for

NOT_CHECKED = "The state of the connector db was not checked: "


@pytest.fixture
def lake(new_lake):
    """The table of `rows` has markers of the connector `db`."""
    lake = new_lake({
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true"}).start()
    lake.create("rows", "cdc")
    after = {"field": "after", "type": "struct", "fields": [{"field": "id", "type": "int32"}]}
    for marker, op in ("copy", "t"), ("copied", "m"):
        event = {"schema": {"type": "struct", "fields": [after]}, "payload": {"op": op, "source": {"table": "t"}}}
        headers = {"__martlet.table": "", "__martlet.table.connector": "db", f"__martlet.table.{marker}": ""}
        lake.produce([{"topic": "rows", "value": json.dumps(event), "headers": headers}])
    wait_for(lambda: lake.statuses()["rows"]["connector"] == "db", "connector in the report", 60, 0.2)
    return lake


def test_without_a_worker(lake):
    assert NOT_CHECKED + "no Connect worker is running" in lake.repair("--describe", "rows")


@pytest.mark.slow
def test_with_a_worker_that_cannot_be_queried(lake, tmp_path):
    worker = DistributedWorker(tmp_path / "worker", lake.cluster.bootstrap, "workers", session_timeout_ms=30000)
    lake.callback(worker.kill)
    wait_for(worker.start().has_joined, "group")
    assert "No running worker has the connector db" in lake.repair("--describe", "rows", code=1)
    worker.call("PUT", "/connectors/db/config", {"connector.class": "FileStreamSink", "topics": "t", "file": "o"}, 201)
    worker.wait_for_states("db", "RUNNING", "RUNNING")
    assert "connector db" not in lake.repair("--describe", "rows")
    worker.call("PUT", "/connectors/db/pause", None, 202)
    worker.wait_for_states("db", "PAUSED", "PAUSED")
    assert "The connector db is PAUSED." in lake.repair("--describe", "rows", code=1)

    worker.process.send_signal(signal.SIGSTOP)
    assert NOT_CHECKED + f"Cannot reach the Connect worker http://{worker.id}" in lake.repair("--describe", "rows")
    worker.process.send_signal(signal.SIGCONT)

    worker.stop()
    (tmp_path / "users").write_text("alice=secret\n")
    (tmp_path / "jaas.conf").write_text(
        "KafkaConnect { org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule required "
        f'file="{tmp_path / "users"}"; }};\n')
    worker.properties["rest.extension.classes"] = "BasicAuthSecurityRestExtension"
    worker.environment = {"KAFKA_OPTS": f"-Djava.security.auth.login.config={tmp_path / 'jaas.conf'}"}
    worker.spawn()
    rejected = NOT_CHECKED + f"The Connect worker http://{worker.id}/ has responded with status 401."
    wait_for(lambda: rejected in lake.repair("--describe", "rows"), "rejection", 60, 0.3)

    lake.node.acls("--add --allow-principal User:other --operation Describe --group workers")
    denied = NOT_CHECKED + "cannot find the workers: "
    wait_for(lambda: denied in lake.repair("--describe", "rows"), "denial", 60, 0.3)
    assert "authoriz" in lake.repair("--describe", "rows").partition(denied)[2].lower()
