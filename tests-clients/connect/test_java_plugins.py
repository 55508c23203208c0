"""Java plugins in a worker's JVM. The tests share one worker, because each start of a JVM takes seconds."""

import os
import signal
import urllib.request
import zipfile
from concurrent.futures import ThreadPoolExecutor

import java_plugins
import pytest
import readers
from confluent_kafka import Producer
from connect_worker import ConnectWorker, source
from java_plugins import has_ended, jvm, replace
from martlet_server import wait_for

TIMEOUT = 240


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    return java_plugins.install(tmp_path_factory.mktemp("java"))


@pytest.fixture(scope="module")
def shared(server, installed, tmp_path_factory):
    worker = ConnectWorker(
        tmp_path_factory.mktemp("worker"), server.bootstrap, **installed, task_shutdown_graceful_timeout_ms=8000,
        config_providers="vault", config_providers_vault_class="example.Vault")
    worker.timeout = TIMEOUT
    yield worker
    worker.kill()


@pytest.fixture
def worker(shared):
    if shared.process is None or shared.process.poll() is not None:
        shared.start()
    yield shared
    if shared.process.poll() is None:
        for name in shared.get("/connectors"):
            shared.call("DELETE", f"/connectors/{name}", status=204)


@pytest.fixture
def numbers(tmp_path, new_topic):
    """Returns configs of the source Numbers, whose name is also their topic. No task of theirs may overlap."""
    replace(tmp_path / "limit", 3)

    def config(**more):
        name = new_topic()
        return {"name": name, "connector.class": "example.Numbers", "topic": name, "folder": str(tmp_path)} | more

    yield config
    assert [log.name for log in tmp_path.glob("*.log") if "overlap" in log.read_text()] == []


def put(worker, config, status=201):
    return worker.call("PUT", f"/connectors/{config['name']}/config", config, status)


def status(worker, config):
    return worker.get(f"/connectors/{config['name']}/status")


def wait_for_states(worker, config, *states):
    wait_for(lambda: worker.states(config["name"]) == list(states), f"{states}:\n{worker.tail()}", TIMEOUT, 0.1)


def values(server, topic):
    return [record.value.decode() for record in readers.with_confluent(server.bootstrap, topic, 1)]


def wait_for_values(server, config, wanted):
    wait_for(lambda: set(wanted) <= set(values(server, config["topic"])), f"values {wanted}", TIMEOUT, 0.3)


def metrics(worker):
    with urllib.request.urlopen(f"http://127.0.0.1:{worker.port}/metrics", timeout=TIMEOUT) as response:
        return set(response.read().decode().splitlines())


def invalid_keys(result):
    return {entry["value"]["name"] for entry in result["configs"] if entry["value"]["errors"]}


def starts(config):
    with open(f"{config['folder']}/{config['name']}.log") as log:
        return len(log.readlines())


def append(file, line):
    with open(file, "a") as lines:
        print(line, file=lines)


def tagged(*names):
    return {"transforms": ",".join(names)} | {f"transforms.{name}.type": f"example.Tag${name}" for name in names}


def test_a_connector_changes_its_runtime_only_on_request(worker, server, new_topic, tmp_path):
    topic, file = new_topic(), tmp_path / "lines"
    file.write_text("one\n")
    config, before = source(topic, topic, file), jvm(worker)
    put(worker, config)
    wait_for_values(server, config, ["one"])
    assert (status(worker, config)["runtime"], jvm(worker)) == ("native", before)

    # The two transforms need different versions of one library.
    custom = config | tagged("Old", "New")
    assert "Set martlet.runtime=java" in put(worker, custom, 400)["message"]
    # The first config would run natively, and the second in the JVM.
    for other in [config, custom]:
        other = other | {"martlet.runtime": "${env:HOME}"}
        result = worker.call("PUT", "/connector-plugins/FileStreamSource/config/validate", other)
        assert invalid_keys(result) == {"martlet.runtime"}
    assert "Unknown class" in put(worker, custom | {"martlet.runtime": "native"}, 400)["message"]
    put(worker, custom | {"martlet.runtime": "java"}, 200)
    append(file, "two")
    wait_for_values(server, config, ["two library-1 library-2"])
    assert status(worker, config)["runtime"] == "java"

    assert "martlet.runtime=native to move it" in put(worker, config, 400)["message"]
    put(worker, config | {"martlet.runtime": "native"}, 200)
    append(file, "three")
    wait_for_values(server, config, ["three"])
    assert values(server, topic) == ["one", "two library-1 library-2", "three"]


def test_plugins_are_listed_and_validated(worker, numbers):
    plugins = worker.get("/connector-plugins?connectorsOnly=false")
    assert {"class": "example.Numbers", "type": "source", "version": "1.2.3"} in plugins
    assert "example.Tag$Old" in [plugin["class"] for plugin in plugins if plugin["type"] == "transformation"]
    assert len({(plugin["class"], plugin["type"]) for plugin in plugins}) == len(plugins)
    assert "fault" in [key["name"] for key in worker.get("/connector-plugins/Numbers/config")]
    assert "Nothing" in worker.get("/connector-plugins/Nothing/config", 404)["message"]

    wrong = numbers(fault="odd") | {"exactly.once.support": "required", "martlet.runtime": "jvm"}
    # With a hidden password, the connector's own validation, which may open connections, is skipped.
    for config in [wrong, wrong | {"db.password": "[hidden]"}]:
        result = worker.call("PUT", "/connector-plugins/Numbers/config/validate", config)
        assert invalid_keys(result) == {"fault", "exactly.once.support", "martlet.runtime"}
        assert result["error_count"] == 3
    assert "Invalid value odd" in put(worker, wrong, 400)["message"]
    assert "plugin.path" in put(worker, numbers() | {"connector.class": "example.Missing"}, 400)["message"]


def test_a_source_is_paused_restarted_and_rewound(worker, server, numbers, tmp_path):
    config = numbers()
    path = f"/connectors/{config['name']}"
    assert put(worker, config)["type"] == "source"
    wait_for_values(server, config, ["2"])
    found = status(worker, config)
    assert (found["runtime"], found["connector"]["version"]) == ("java", "1.2.3")
    wait_for(lambda: worker.get(f"{path}/topics")[config["name"]]["topics"] == [config["topic"]], "topic", TIMEOUT)
    label = f'connector="{config["name"]}"'
    wanted = {
        f'kafka_connect_connector_task_status{{{label},runtime="java",status="running",task="0"}} 1.0',
        f'kafka_connect_source_task_source_record_poll_total{{{label},task="0"}} 3.0'}
    # A scrape omits the metrics of a JVM that is slow to respond.
    wait_for(lambda: wanted <= metrics(worker), f"metrics {wanted}", TIMEOUT, 0.3)

    worker.call("PUT", f"{path}/pause", status=202)
    wait_for_states(worker, config, "PAUSED", "PAUSED")
    # A task that starts paused runs none of the plugin's code.
    worker.call("POST", f"{path}/tasks/0/restart", status=204)
    wait_for_states(worker, config, "PAUSED", "PAUSED")
    replace(tmp_path / "limit", 4)
    assert starts(config) == 1
    worker.call("PUT", f"{path}/resume", status=202)
    wait_for_values(server, config, ["3"])

    worker.call("PUT", f"{path}/stop", status=204)
    partition = {"partition": {"counter": "only"}}
    assert worker.get(f"{path}/offsets") == {"offsets": [partition | {"offset": {"next": 4}}]}
    worker.call("DELETE", f"{path}/offsets")
    assert worker.get(f"{path}/offsets") == {"offsets": []}
    worker.call("PATCH", f"{path}/offsets", {"offsets": [partition | {"offset": {"next": 2}}]})
    worker.call("PUT", f"{path}/resume", status=202)
    wait_for(lambda: values(server, config["topic"]) == list("012323"), "repeated values", TIMEOUT, 0.3)


def test_a_connector_requests_new_tasks(worker, numbers):
    config = numbers(fault="split") | {"tasks.max": 2}
    put(worker, config)
    wait_for_states(worker, config, "RUNNING", "RUNNING", "RUNNING")


def test_a_sink_sends_failed_records_to_its_dead_letter_queue(worker, server, new_topic, tmp_path):
    topic, letters, file = new_topic(), new_topic(), tmp_path / "copy"
    producer = Producer({"bootstrap.servers": server.bootstrap})
    for value in ["good", "bad", "plain"]:
        producer.produce(topic, value, headers={} if value == "plain" else {"tag": ""})
    assert producer.flush(TIMEOUT) == 0
    config = tagged("Old") | {
        "name": topic, "connector.class": "FileStreamSink", "topics": topic, "file": str(file),
        "predicates": "has", "predicates.has.type": "org.apache.kafka.connect.transforms.predicates.HasHeaderKey",
        "predicates.has.name": "tag", "transforms.Old.predicate": "has",
        "errors.tolerance": "all", "errors.deadletterqueue.topic.name": letters}
    put(worker, config)
    committed = [{"partition": {"kafka_topic": topic, "kafka_partition": 0}, "offset": {"kafka_offset": 3}}]
    wait_for(lambda: worker.get(f"/connectors/{topic}/offsets")["offsets"] == committed, "commit", TIMEOUT, 0.5)
    assert file.read_text().splitlines() == ["good library-1", "plain"]
    wait_for_values(server, {"topic": letters}, ["bad"])


def test_a_secret_of_a_java_provider_is_hidden_and_renewed(worker, server, numbers, tmp_path):
    replace(tmp_path / "secret", "first-")
    variable = f"${{vault:{tmp_path}/secret:value}}"
    config = numbers(prefix=variable)
    put(worker, config)
    wait_for_values(server, config, ["first-2"])
    assert worker.get(f"/connectors/{config['name']}/tasks")[0]["config"]["prefix"] == variable
    result = worker.call("PUT", "/connector-plugins/Numbers/config/validate", config | {"fault": variable})
    assert result["error_count"] == 1 and "first-" not in str(result)
    replace(tmp_path / "secret", "second-")
    wait_for(lambda: starts(config) == 2, "restart with the new secret", TIMEOUT, 0.1)
    replace(tmp_path / "limit", 4)
    wait_for_values(server, config, ["second-3"])


def test_secrets_are_hidden_in_the_log_and_the_trace(worker, numbers, tmp_path):
    replace(tmp_path / "secret", "opensesame")
    variable = f"${{vault:{tmp_path}/secret:value}}"
    config = numbers(fault="leak", prefix=f"user:{variable}:host") | {"db.password": "swordfish"}
    put(worker, config)
    wait_for_states(worker, config, "RUNNING", "FAILED")
    assert f"cannot use {variable}" in status(worker, config)["tasks"][0]["trace"]
    wait_for(lambda: "db.password=[hidden]" in worker.output.read_text(), "logged config", TIMEOUT, 0.1)
    assert [secret for secret in ["opensesame", "swordfish"] if secret in worker.output.read_text()] == []


def test_faulty_plugins_stop_no_other_connector_and_never_run_twice(worker, server, numbers, new_topic, tmp_path):
    topic, file = new_topic(), tmp_path / "lines"
    file.write_text("before\n")
    native, healthy, hanging = source(topic, topic, file), numbers(fault="spawn"), numbers(fault="hang")
    for config in [native, healthy, hanging]:
        put(worker, config)
    wait_for_values(server, healthy, ["2"])
    wait_for_values(server, hanging, ["2"])

    first = jvm(worker)
    worker.call("POST", f"/connectors/{hanging['name']}/tasks/0/restart", status=204)
    assert has_ended(first)
    wait_for(lambda: (starts(healthy), starts(hanging)) == (2, 2), f"new tasks:\n{worker.tail()}", TIMEOUT, 0.1)
    assert f"because task {hanging['name']}-0 did not stop" in worker.output.read_text()

    second, greedy = jvm(worker), numbers(fault="heap")
    put(worker, greedy)
    wait_for_states(worker, greedy, "RUNNING", "FAILED")
    assert "Raise -Xmx" in status(worker, greedy)["tasks"][0]["trace"]
    wait_for(lambda: has_ended(second), "exit of the JVM that ran out of memory", TIMEOUT)
    replace(tmp_path / "limit", 5)
    append(file, "after")
    wait_for_values(server, native, ["after"])
    for config in [healthy, hanging]:
        wait_for_values(server, config, "01234")
    assert (starts(greedy), values(server, topic)) == (1, ["before", "after"])

    third, spawned = jvm(worker), int((tmp_path / f"{healthy['name']}.pid").read_text())
    assert not has_ended(spawned)
    worker.kill()
    wait_for(lambda: has_ended(third), "exit of the killed worker's JVM", TIMEOUT)
    wait_for(lambda: has_ended(spawned), "exit of the plugin's process", TIMEOUT)


@pytest.mark.parametrize("fault, remedy", [
    ("unset", "does not set martlet.connect.java.libs"), ("no java", "Install a JDK"),
    ("wrong home", "has no bin/java"), ("no jars", "has no connect-runtime jar"),
    ("old kafka", "unsupported version 3.9.1"), ("no compiler", "lacks the module jdk.compiler"),
    ("wrong option", "Unrecognized option: -Wrong")])
def test_an_incomplete_setup_is_reported_and_native_connectors_run(
        fault, remedy, server, installed, numbers, new_topic, tmp_path):
    (tmp_path / "old").mkdir()
    (tmp_path / "old/connect-runtime-3.9.1.jar").touch()
    libraries, options = "martlet.connect.java.libs", "martlet.connect.java.options"
    changed = {
        "unset": {libraries: ""}, "no jars": {libraries: tmp_path}, "old kafka": {libraries: tmp_path / "old"},
        "no compiler": {options: "--limit-modules java.base"}, "wrong option": {options: "-Wrong"}}
    worker = ConnectWorker(tmp_path / "worker", server.bootstrap, **installed | changed.get(fault, {}))
    worker.timeout = TIMEOUT
    worker.environment = {
        "no java": {"JAVA_HOME": "", "PATH": os.devnull}, "wrong home": {"JAVA_HOME": str(tmp_path)}}.get(fault, {})
    topic, file = new_topic(), tmp_path / "lines"
    file.write_text("line\n")
    try:
        worker.start(source(topic, topic, file))
        config = numbers() | {"martlet.runtime": "java"}
        assert remedy in put(worker, config, 400 if fault == "unset" else 500)["message"]
        assert len(worker.get("/connector-plugins")) > 10
        wait_for_values(server, {"topic": topic}, ["line"])
    finally:
        worker.kill()


@pytest.mark.slow
def test_a_task_survives_an_outage_of_its_config_provider(worker, server, numbers, tmp_path):
    replace(tmp_path / "secret", "first-")
    config = numbers(prefix=f"${{vault:{tmp_path}/secret:value}}")
    put(worker, config)
    wait_for_values(server, config, ["first-2"])
    (tmp_path / "secret").unlink()
    wait_for(lambda: "cannot renew the secrets" in worker.output.read_text(), "warning", TIMEOUT, 0.1)
    replace(tmp_path / "limit", 4)
    wait_for_values(server, config, ["first-3"])
    replace(tmp_path / "secret", "second-")
    wait_for(lambda: starts(config) == 2, "restart with the new secret", TIMEOUT, 0.1)
    wait_for_states(worker, config, "RUNNING", "RUNNING")


@pytest.mark.slow
def test_a_reset_fails_if_the_connector_resumes_while_the_jvm_starts(worker, server, numbers):
    config = numbers()
    path = f"/connectors/{config['name']}"
    put(worker, config)
    wait_for_values(server, config, ["2"])
    worker.call("PUT", f"{path}/stop", status=204)
    old = jvm(worker)
    os.kill(old, signal.SIGKILL)
    wait_for(lambda: "killed by signal 9" in worker.output.read_text(), "exit of the JVM", TIMEOUT, 0.1)
    with ThreadPoolExecutor() as pool:
        reset = pool.submit(worker.request, "DELETE", f"{path}/offsets")
        wait_for(lambda: jvm(worker) not in (None, old), "new JVM", TIMEOUT)
        worker.call("PUT", f"{path}/resume", status=202)
        assert reset.result()[0] == 400
    wait_for_states(worker, config, "RUNNING", "RUNNING")
    assert values(server, config["topic"]) == list("012")


@pytest.mark.slow
def test_a_connector_is_recreated_while_its_jvm_is_frozen(worker, server, numbers, tmp_path):
    config = numbers()
    put(worker, config)
    wait_for_values(server, config, ["2"])
    frozen = jvm(worker)
    os.kill(frozen, signal.SIGSTOP)
    worker.call("DELETE", f"/connectors/{config['name']}", status=204)
    assert has_ended(frozen)
    replace(tmp_path / "limit", 5)
    put(worker, config)
    wait_for_values(server, config, "01234")
    assert starts(config) == 2


@pytest.mark.slow
def test_a_late_sink_commits_no_record_that_it_has_not_written(worker, server, new_topic, tmp_path):
    topic, marker = new_topic(), tmp_path / "marker"
    producer = Producer({"bootstrap.servers": server.bootstrap})
    producer.produce(topic, "unwritten")
    assert producer.flush(TIMEOUT) == 0
    put(worker, {"name": topic, "connector.class": "example.Stalled", "topics": topic, "marker": str(marker)})
    wait_for(marker.exists, "delivery", TIMEOUT, 0.1)
    worker.call("PUT", f"/connectors/{topic}/stop", status=204)
    assert worker.get(f"/connectors/{topic}/offsets") == {"offsets": []}


@pytest.mark.slow
@pytest.mark.parametrize("tolerance", ["none", "all"])
def test_a_late_source_is_interrupted_unless_it_tolerates_errors(worker, server, numbers, tolerance):
    config = numbers(fault="sleep") | {"errors.tolerance": tolerance}
    put(worker, config)
    wait_for_values(server, config, ["2"])
    first = jvm(worker)
    worker.call("DELETE", f"/connectors/{config['name']}", status=204)
    assert has_ended(first) == (tolerance == "all")


@pytest.mark.slow
def test_validation_uses_the_requested_version(server, installed, numbers, tmp_path):
    # The older version has the fault "older" in place of "split".
    with zipfile.ZipFile(installed["plugin.path"] / "numbers/numbers.jar") as jar:
        files = {name: jar.read(name).replace(b"1.2.3", b"1.0.0").replace(b"split", b"older")
                 for name in jar.namelist() if "Numbers" in name}
    java_plugins.write_jar(tmp_path / "plugins/old/numbers.jar", files, {java_plugins.SOURCE: "example.Numbers"})
    path = f"{installed['plugin.path']},{tmp_path}/plugins"
    worker = ConnectWorker(tmp_path / "worker", server.bootstrap, **installed | {"plugin.path": path})
    worker.timeout = TIMEOUT
    config, key = numbers(fault="older"), "connector.plugin.version"
    try:
        worker.start()
        for hidden in [{}, {"db.password": "[hidden]"}]:
            for version, invalid in [
                    ({}, {"fault"}), ({key: "1.0.0"}, set()), ({key: "[1.1,2)"}, {"fault"}),
                    ({key: "9"}, {"connector.class", key})]:
                result = worker.call("PUT", "/connector-plugins/Numbers/config/validate", config | hidden | version)
                assert invalid_keys(result) == invalid, (hidden, version)
        assert "expected a version" in put(worker, config | {key: "[1"}, 400)["message"]
    finally:
        worker.kill()
