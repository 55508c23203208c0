"""`make start` runs the node before the complete binary exists, and the node then starts its add-ons from that."""

import http.client
import os
import pathlib
import shutil
import signal
import subprocess

import pytest
from confluent_kafka import Producer

from martlet_server import BINARY, ROOT, free_port, wait_for

CORE = BINARY.with_name("martlet-core")
# Stands in for `swift build`. It builds a product once the file allow-PRODUCT exists.
BUILD = """#!/bin/bash
# Like SwiftPM's compilers, this process outlives an interrupted build.
(trap '' INT; for _ in {1..600}; do [[ -e test-ended ]] || sleep 0.1; done) &
echo $$ >"building-$2"
until [[ -e allow-$2 ]]; do sleep 0.05; done
[[ ! -s allow-$2 ]] || { cat "allow-$2"; exit 1; }
mkdir -p .build/release
printf '#!/bin/bash\\necho "%s is running"\\nexec sleep 600\\n' "$2" >new
chmod +x new
mv new ".build/release/$2"
"""


def place(source, target):
    try:
        os.link(source, target)
    except OSError:
        shutil.copy(source, target)


def get(port, path):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    connection.request("GET", path)
    response = connection.getresponse()
    return response.status, response.read().decode()


@pytest.mark.skipif(not CORE.exists(), reason="martlet-core is not built beside the binary")
def test_the_node_starts_its_gateway_once_the_complete_binary_is_there(new_server, tmp_path):
    binary, port = tmp_path / "martlet", free_port()
    place(CORE, tmp_path / CORE.name)
    binary.symlink_to(CORE.name)
    server = new_server(**{"martlet.gateway.listener": f"http://127.0.0.1:{port}"})
    arguments = server.command()[1:]
    server.command = lambda: [binary, *arguments]
    server.start()
    producer = Producer({"bootstrap.servers": server.bootstrap})
    producer.produce("early", "record")
    assert producer.flush(30) == 0
    status, text = get(port, "/topics")
    assert status == 503 and "Only the node has been built so far" in text
    done = subprocess.run([binary, "topics", "--list"], capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "Cannot run 'topics'. Only the node has been built" in done.stderr

    place(BINARY, tmp_path / "new")
    (tmp_path / "new").replace(binary)
    wait_for(lambda: "The REST API is at" in server.output.read_text(), "the gateway", interval=0.05)
    status, text = get(port, "/topics")
    assert status == 200 and "early" in text
    server.stop()


class Start:
    """`scripts/start` in its own process group, as a shell runs it."""

    def __init__(self, directory):
        self.directory, self.output = directory, directory / f"output-{free_port()}"
        with self.output.open("w") as output:
            self.process = subprocess.Popen(
                ["scripts/start", ".build/release/martlet", "./build"], cwd=directory, stdout=output, stderr=output,
                process_group=0, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))

    def expect(self, text):
        wait_for(lambda: text in self.output.read_text(), text, interval=0.05)

    def builder(self, product):
        """Returns the directory in /proc of the build of a product, once that has started."""
        file = self.directory / f"building-{product}"
        return pathlib.Path("/proc", wait_for(lambda: file.exists() and file.read_text().strip(), "the build"))


@pytest.fixture
def start(tmp_path):
    (tmp_path / "scripts").symlink_to(ROOT / "scripts")
    (tmp_path / "build").write_text(BUILD)
    (tmp_path / "build").chmod(0o755)
    (tmp_path / "allow-martlet-core").touch()
    started = []

    def run():
        started.append(Start(tmp_path))
        return started[-1]

    yield run
    (tmp_path / "test-ended").touch()
    for one in started:
        one.process.kill()
        one.process.wait()


def test_the_second_stage_ends_while_the_node_runs(start, tmp_path):
    first = start()
    first.expect("martlet-core is running")
    second = start()
    assert second.process.wait(30) == 1
    second.expect("Another 'make start' is running")
    (tmp_path / "allow-martlet").touch()
    first.expect("The console and the martlet commands are ready.")
    assert first.process.poll() is None
    start().expect("martlet is running")


def test_a_failed_second_stage_leaves_the_node_running(start, tmp_path):
    (tmp_path / "allow-martlet").write_text("Compiling A\nA.swift:1:1: error: no space left\n")
    first = start()
    first.expect("The node keeps running")
    assert "error: no space left" in first.output.read_text() and "Compiling" not in first.output.read_text()
    assert first.process.poll() is None


@pytest.mark.parametrize("product", ["martlet-core", "martlet"])
def test_ctrl_c_stops_the_build_and_the_next_start_continues_it(start, tmp_path, product):
    (tmp_path / f"allow-{product}").unlink(missing_ok=True)
    first = start()
    builder = first.builder(product)
    if product == "martlet":
        first.expect("martlet-core is running")
    os.killpg(first.process.pid, signal.SIGINT)
    first.process.wait(30)
    wait_for(lambda: not builder.exists(), "the end of the build", interval=0.05)
    for name in ("allow-martlet-core", "allow-martlet"):
        (tmp_path / name).touch()
    start().expect("The console and the martlet commands are ready.")
    assert "The node keeps running" not in first.output.read_text()
