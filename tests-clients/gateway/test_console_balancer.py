"""The console, `rebalance` and `doctor` show the balancer's moves, and pause them."""

import json
import os
import subprocess

import confluent_kafka
from confluent_kafka.admin import AdminClient, NewTopic
from playwright.sync_api import expect

from console_browser import Gateway, User
from console_fixtures import check_looks, shared_browser  # noqa: F401
from martlet_server import BINARY, wait_for


def test_a_slow_drain_is_shown_and_paused(browser, new_cluster, tmp_path):
    # The test machine's disk may be nearly full.
    cluster = new_cluster(martlet_balance_disk_percent=100)
    cluster.start()

    def run(*words, codes=(0,)):
        command = [BINARY, *words, "--bootstrap-server", cluster.bootstrap]
        done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=120)
        assert done.returncode in codes, done.stdout + done.stderr
        return done.stdout

    def configure(configs):
        run("configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", configs)

    def status():
        return json.loads(run("rebalance", "status", "--json", codes=(0, 1)))

    def diagnosis():
        report = json.loads(run("doctor", "--json", codes=(0, 1)))
        return {finding["check"] for finding in report["findings"]}, report.get("notes", [])

    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.create_topics([NewTopic("orders", 6, 2)])["orders"].result(30)
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "batch.size": 20_000})
    for number in range(1800):
        producer.produce("orders", os.urandom(10_000), partition=number % 6)
    assert producer.flush(60) == 0

    gateway = Gateway(tmp_path, cluster.bootstrap)
    user = User(browser, gateway, reduced_motion="reduce")
    try:
        section = user.open("brokers", "Brokers").get_by_role("region", name="Balancer")
        expect(section).to_contain_text("The balancer is off.")
        assert status()["activity"] == "off"
        usual, _ = diagnosis()

        configure("martlet.balance=advise,martlet.balance.interval.ms=500,"
                  "martlet.balance.bytes.per.second=4096,martlet.balance.remove.brokers=3")
        expect(section).to_contain_text("With martlet.balance=on, partitions would move to drain")
        assert diagnosis()[0] - usual == {"balancer-advice", "marked-broker"}

        configure("martlet.balance=on")
        wait_for(lambda: status()["runningCount"] > 0, "a move")
        expect(section).to_contain_text("Moving partitions to drain")
        expect(section).to_contain_text(" left.")
        assert len(user.rows("Moves of the balancer")) == 4
        check_looks(user, "balancer")
        checks, notes = diagnosis()
        assert checks == usual and "The balancer is moving." in notes[0]

        user.button("Pause the balancer")
        user.confirm("Pause")
        expect(section).to_contain_text("The balancer is paused.")
        assert "balancer-paused" in diagnosis()[0]
        user.button("Resume the balancer")
        user.run_shown_command(tmp_path)
        wait_for(lambda: status()["runningCount"] > 0, "a move after the pause")

        run("rebalance", "pause")
        assert status()["runningCount"] == 0
        configure("martlet.balance.bytes.per.second=50000000")
        run("rebalance", "resume")
        expect(section).to_contain_text("and drained: broker 3.")
        assert "and drained: broker 3." in run("rebalance", "status")
    finally:
        user.leave()
        gateway.stop()
