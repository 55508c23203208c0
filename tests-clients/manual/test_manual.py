"""What the manual tells people to type does what it says: each command as written, in a network of its own,
where the ports of the examples are free."""

import os
import re
import shutil
import subprocess

import pytest

import quickstart
import suites
from martlet_server import BINARY, ROOT

# A PID namespace, too: nodes that a script leaves running end with it.
OWN_NETWORK = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
if os.geteuid() != 0:
    OWN_NETWORK.insert(1, "--map-root-user")


@pytest.fixture
def shell(tmp_path):
    """Runs a script with bash, where Martlet is installed under `tmp_path`; returns its output."""
    # Containers and chroots usually forbid namespaces. `make verify` and the soak set STRICT, and must not skip.
    if "STRICT" not in os.environ and subprocess.run([*OWN_NETWORK, "true"], check=False).returncode != 0:
        pytest.skip("network and PID namespaces are not available")
    subprocess.run([ROOT / "scripts/install-links", BINARY, tmp_path], check=True, stdout=subprocess.DEVNULL)

    def run(script, seconds=120):
        done = subprocess.run(
            [*OWN_NETWORK, "bash", "-c", f"ip link set lo up\nset -euo pipefail\n{script}"],
            cwd=tmp_path, env=os.environ | {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=seconds, check=False)
        assert done.returncode == 0, done.stdout[-5000:]
        return done.stdout

    return run


def commands(page, language="sh"):
    """The commands of a page, in order."""
    text = (ROOT / "docs" / page).read_text()
    return "\n".join(re.findall(rf"```{language}\n(.*?)```", text, re.S))


def test_the_quickstart_of_apache_kafka(shell, tmp_path):
    shutil.copytree(ROOT / "packaging/config", tmp_path / "config")
    # The only change: tests leave nothing under /tmp.
    for path in (tmp_path / "config").iterdir():
        path.write_text(path.read_text().replace("/tmp/", f"{tmp_path}/"))
    output = shell(f"""
        {quickstart.FORMAT}
        {quickstart.START} > server.log 2>&1 &
        until grep -q "is ready" server.log; do sleep 0.1; done
        {quickstart.CREATE}
        {quickstart.PRODUCE} <<< '{quickstart.EVENTS.strip()}'
        {quickstart.CONSUME} --max-messages 2
        {quickstart.CONNECT_SETUP}
        {quickstart.CONNECT} > connect.log 2>&1 &
        until grep -q bar test.sink.txt; do sleep 0.1; done
        {quickstart.CONNECT_SINK}
        {quickstart.CONNECT_CONSUME} --max-messages 2
        {quickstart.CONNECT_MORE}
        until grep "Another line" test.sink.txt; do sleep 0.1; done""")
    assert quickstart.EVENTS in output
    assert "foo\nbar\n" + quickstart.CONNECT_RECORDS in output


def test_the_first_minute(shell, tmp_path):
    """README, behind `make start` and the other targets."""
    (tmp_path / ".build/release").mkdir(parents=True)
    (tmp_path / ".build/release/martlet").symlink_to(BINARY)
    _, first_minute = commands("../README.md").split("make package", 1)
    output = shell(f"""
        shopt -s expand_aliases
        .build/release/martlet server > server.log 2>&1 &
        until grep -q "is ready" server.log; do sleep 0.1; done
        true {first_minute}""")
    assert output.count("hello, bird") == 2
    assert "Created topic birds." in output and "PartitionCount: 3" in output


def test_the_secure_node(shell):
    output = shell(commands("operations/security.md"))
    assert "Created topic birds." in output and output.count("swift\n") == 3


@pytest.mark.prometheus
def test_the_tutorial_of_a_cluster(shell, tmp_path):
    for program in ["prometheus", "promtool"]:
        (tmp_path / "bin" / program).symlink_to(suites.tree("prometheus") / "usr/bin" / program)
    output = shell(commands("getting-started/cluster.md"))
    for result in [
            "Created topic orders.", "ReplicationFactor: 3", "order 7", "{} => 3", "{} => 11",
            "{} => 0", " partitions done.",
            "Broker 4 is no longer registered."]:
        assert result in output, output
