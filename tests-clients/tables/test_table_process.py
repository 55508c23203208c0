"""The node's side of tables: its settings, and the process that it supervises."""

import json
import os
import re
import signal
import socket
import subprocess
import urllib.request

import pytest

from lake import TIMEOUT, child
from martlet_server import BINARY, free_port, wait_for

pytestmark = pytest.mark.tables


@pytest.mark.parametrize(("setting", "message"), [
    ("martlet.table.warehouse=data/tables", "martlet.table.warehouse"),
    ("martlet.table.schema.registry.url=user:hunter2@registry", "martlet.table.schema.registry.url"),
    ("martlet.table.client.sasl.jaas.config=Wrong required password=hunter2", "sasl.jaas.config")])
def test_an_invalid_setting_fails_the_start_and_shows_no_secret(tmp_path, setting, message):
    settings = [setting, "martlet.table.client.security.protocol=SASL_PLAINTEXT", "martlet.gateway.listener=",
                "martlet.admin.listener=", "listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:0"]
    done = subprocess.run(
        [BINARY, "server", *(word for one in settings for word in ("--override", one))],
        cwd=tmp_path, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    assert done.returncode == 1 and message in done.stderr and "hunter2" not in done.stdout + done.stderr, done
    assert not list(tmp_path.iterdir())


@pytest.mark.slow
def test_the_writer_commits_and_exits_with_the_last_table(new_lake):
    address = f"127.0.0.1:{free_port()}"
    lake = new_lake({"martlet.admin.listener": address}).start()

    def metric(name):
        with urllib.request.urlopen(f"http://{address}/metrics", timeout=TIMEOUT) as response:
            return sum(map(float, re.findall(rf'{name}{{topic="slow".*}} (\S+)', response.read().decode())))

    assert child(lake.node) is None
    lake.create("slow", commit_interval_ms=3_600_000)
    lake.await_state("slow", "running")
    lake.write("slow", [{"n": 1}])
    wait_for(lambda: metric("bytesout_total") and metric("martlet_table_lag_records") == 1, "fetch", TIMEOUT, 0.3)
    assert metric("martlet_table_commit_interval_seconds") == 3600
    lake.configure("slow", mode="none")
    wait_for(lambda: child(lake.node) is None, "exit of the writer", TIMEOUT)
    assert lake.column("slow", "n") == [1]
    assert "slow" not in lake.tool("consumer-groups", "--describe", "--group", "martlet-tables", code=None)


@pytest.mark.slow
def test_schemas_of_an_external_registry(new_lake):
    url = f"http://127.0.0.1:{free_port()}"
    lake = new_lake({"martlet.gateway.listener": url, "martlet.table.schema.registry.url": url})
    lake.url, lake.uri = url, f"{url}/iceberg"
    lake.start().create("birds")
    lake.write("birds", [
        lake.register("a", json.dumps({"type": "record", "name": "A", "fields": [{"name": "n", "type": "long"}]}))
        + b"\x02",
        lake.register("b", 'syntax = "proto3"; message B { int64 n = 1; }', "PROTOBUF") + b"\0\x08\x02",
        b"\0\0\0\0\x63\x02"])
    lake.catch_up("birds")
    assert lake.column("birds", "n") == [1, 2]
    assert "no schema with ID 99" in lake.column("kafka_errors.birds", "error")[0]


@pytest.mark.slow
def test_a_table_that_hangs_or_ends_the_writer_does_not_stop_another(new_lake):
    with socket.create_server(("127.0.0.1", 0)) as registry:
        registry.settimeout(TIMEOUT)
        lake = new_lake({"martlet.table.schema.registry.url": f"http://127.0.0.1:{registry.getsockname()[1]}"}).start()
        lake.create("plain")
        lake.create("fatal")
        lake.write("fatal", [b"\0\0\0\0\x01"])
        for crash in range(3):
            with registry.accept()[0]:
                if crash == 2:
                    lake.write("plain", [{"n": 1}])
                    lake.catch_up("plain")
                os.kill(child(lake.node), signal.SIGUSR1)
        lake.await_state("fatal", "failing", "suspended")
        lake.write("plain", [{"n": 2}])
        lake.catch_up("plain")
        assert lake.column("plain", "n") == [1, 2]
