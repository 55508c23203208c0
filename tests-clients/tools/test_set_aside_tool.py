"""`martlet set-aside` beside a running node: exported records can be produced again unchanged."""

import json
import shutil
import subprocess

from confluent_kafka import Producer

from martlet_server import BINARY, free_port, wait_for


def tool(*arguments):
    return subprocess.check_output([BINARY, "set-aside", *arguments], timeout=60)


def curl(*arguments, body=None):
    return subprocess.run(["curl", "-sf", *arguments], input=body, capture_output=True, timeout=60, check=False).stdout


def copy_aside(partition):
    directory = partition / "set-aside-0"
    directory.mkdir()
    shutil.copy(partition / f"{0:020}.log", directory)
    return directory


def test_exported_records_are_produced_again_through_rest(new_server, tmp_path):
    url, data = f"http://127.0.0.1:{free_port()}", tmp_path / "logs"
    node = new_server(log_dirs=data, martlet_gateway_listener=url)
    node.start()
    producer = Producer({"bootstrap.servers": node.bootstrap, "compression.type": "lz4"})
    for key, value in [(None, bytes(range(256))), (b"", '\ufeff"\0\n\U0001f426'), (b"\xff", None)]:
        producer.produce("lost", value, key, headers=[("h", key), ("h", b"\0")])
    producer.produce("again", b"first")
    assert producer.flush(60) == 0
    directory = copy_aside(data / "lost-0")
    assert tool("list", "--log-dirs", data).splitlines()[1].split()[:3] == [b"lost-0", b"0-2", b"3"]

    exported = tool("export", "--for-rest", directory)
    wait_for(lambda: curl(f"{url}/v3/clusters"), "the gateway")
    cluster = json.loads(curl(f"{url}/v3/clusters"))["data"][0]["cluster_id"]
    responses = curl(
        "-X", "POST", "-T", "-", "-H", "Content-Type: application/json",
        f"{url}/v3/clusters/{cluster}/topics/again/records", body=exported)
    assert responses.count(b'"error_code":200') == 3, responses
    assert tool("export", "--for-rest", copy_aside(data / "again-0")).split(b"\n", 1)[1] == exported

    tool("remove", directory)
    assert not directory.exists()
    node.stop()
