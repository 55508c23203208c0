"""The four tools for share groups print the output of Kafka's tools.

golden/share-tools.json holds the output of Apache Kafka 4.4's tools for the same commands, against Kafka. RECORD=1
rewrites it, with KAFKA_HOME naming a complete distribution. AGAINST_KAFKA=1 runs Martlet's tools against Kafka."""

import json
import os
import pathlib
import re
import signal
import subprocess

import pytest

from cluster import KAFKA_HOME, Cluster
from martlet_server import BINARY, wait_for
from share_queues import SMALL_NODE, configure_group, create_topic, lags, martlet, produce

GOLDEN = pathlib.Path(__file__).parents[1] / "golden/share-tools.json"
IS_RECORDING = bool(os.environ.get("RECORD"))
IS_KAFKA = IS_RECORDING or bool(os.environ.get("AGAINST_KAFKA"))
# What differs between runs: times, rates, ports, member ids and epochs.
VARYING = [
    (r'"timestamp":\d+', '"timestamp":*'), (r"\d{4}-\d\d-\d\d [\d:]{12}", "TIME"),
    (r"(TIME, [\d.]+), [\d.]+, [\d.]+, (\d+), \d+", r"\1, RATE, RATE, \2, MS"),
    (r"127.0.0.1:\d{5}", "127.0.0.1:PORT0"), (r"[\w-]{22} /127", "MEMBER-ID-OF-22-LETTERS /127"),
    (r"(Stable|Empty)( {10,})\d+ +\d+ +", r"\1\2EPOCHS "), (r"(consumer +\d+ {12})\d+ +", r"\1EPOCH "),
]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("node"), 1, apache=(1,) if IS_KAFKA else (), **SMALL_NODE)
    try:
        cluster.start(120)
        yield cluster
    finally:
        cluster.close()


def command(node, line):
    tool, *arguments = line.split()
    program = [f"{KAFKA_HOME}/bin/kafka-{tool}.sh"] if IS_RECORDING else [BINARY, tool]
    return [*program, "--bootstrap-server", node.bootstrap, *arguments]


def compare(line, output):
    for pattern, replacement in VARYING:
        output = re.sub(pattern, replacement, output)
    golden = json.loads(GOLDEN.read_text())
    if IS_RECORDING:
        golden[line] = output.split("\n")
        GOLDEN.write_text(json.dumps(golden, indent=1, sort_keys=True) + "\n")
    assert output.split("\n") == golden[line]


def run(node, line):
    return subprocess.run(command(node, line), stdout=subprocess.PIPE, text=True, timeout=180, check=True).stdout


def check(node, line):
    compare(line, run(node, line))


def queue(node, name, count=4):
    """Creates a topic with one batch of records, and configures a group with the same name."""
    create_topic(node, name)
    configure_group(node, name)
    produce(node, name, [(f"k{number}", f'v"{number}') for number in range(count)])


def test_console_consumer_releases_rejects_and_accepts(node):
    queue(node, "console")
    line = "console-share-consumer --topic console --group console " + " ".join(
        f"--formatter-property print.{name}=true" for name in ["delivery", "offset", "partition", "key", "epoch"])
    check(node, f"{line} --max-messages 4 --release")
    check(node, f"{line} --max-messages 1 --reject --enable-systest-events")
    check(node, f"{line} --max-messages 2")
    # The stored start offset advances only with the write after the one that finishes its record.
    martlet(node, *line.split(), "--max-messages", 1, "--release")
    wait_for(lambda: lags(node, "console") == ["1"], "lag", 60)
    check(node, "share-groups --describe --group console")
    check(node, "share-groups --describe --group console --offsets --verbose")


def test_console_consumer_rejects_or_keeps_an_unreadable_record(node):
    queue(node, "unreadable", 1)
    line = ["console-share-consumer", "--topic", "unreadable", "--group", "unreadable", "--max-messages", 1,
            "--value-deserializer", "org.apache.kafka.common.serialization.LongDeserializer"]
    failed = martlet(node, *line, check=False)
    assert failed.returncode == 1 and "offset 0 of unreadable-0 cannot be read" in failed.stderr
    assert "Rejecting it" in martlet(node, *line, "--reject-message-on-error").stderr
    wait_for(lambda: lags(node, "unreadable") == ["0"], "lag", 60)


def test_describes_members_and_state(node):
    queue(node, "a-group-with-a-long-name")
    group = "--group a-group-with-a-long-name"
    consumer = [BINARY, "console-share-consumer", "--bootstrap-server", node.bootstrap, *group.split(), "--topic"]
    with subprocess.Popen([*consumer, "a-group-with-a-long-name"], stdout=subprocess.PIPE) as member:
        try:
            assert member.stdout.readline()
            for options in ["--members", "--members --verbose", "--state", "--state --verbose"]:
                check(node, f"share-groups --describe {group} {options}")
            active = martlet(node, *f"share-groups --reset-offsets {group} --all-topics --to-latest --execute".split(),
                             check=False)
            assert active.returncode == 1 and "is not empty" in active.stderr
            assert martlet(node, *f"share-groups --delete {group}".split(), check=False).returncode == 1
            header, *rows = run(node, "share-groups --list --state stable").splitlines()
            own = [row for row in rows if row.startswith("a-group")]
            compare("share-groups --list --state stable", "\n".join([header, *own]))
        finally:
            member.send_signal(signal.SIGTERM)
    assert member.returncode == 0
    assert "a-group-with-a-long-name" in martlet(node, "share-groups", "--list").stdout.split()


def test_resets_and_deletes(node, tmp_path):
    queue(node, "reset", 6)
    line = "share-groups --reset-offsets --group reset"
    check(node, f"{line} --topic reset --to-latest --dry-run")
    check(node, f"{line} --topic reset:0 --to-offset 2 --execute")
    check(node, f"{line} --all-topics --to-current --dry-run")
    check(node, f"{line} --all-topics --to-datetime 2020-01-01T00:00:00.000 --dry-run")
    plan = martlet(node, *f"{line} --all-topics --to-offset 5 --dry-run --export".split()).stdout
    assert plan == "reset,0,5\n\n"
    (tmp_path / "plan.csv").write_text(plan)
    martlet(node, *line.split(), "--from-file", tmp_path / "plan.csv", "--execute")
    wait_for(lambda: lags(node, "reset") == ["1"], "lag", 60)
    check(node, "share-groups --describe --group reset --state")
    check(node, "share-groups --delete-offsets --group reset --topic reset")
    check(node, "share-groups --describe --group reset")
    check(node, "share-groups --delete --group reset")


def test_does_not_delete_a_consumer_group(node):
    create_topic(node, "other")
    martlet(node, *"consumer-groups --reset-offsets --group other --topic other --to-earliest --execute".split())
    done = martlet(node, "share-groups", "--delete", "--group", "other", check=False)
    assert done.returncode == 1 and "Group 'other' is not a share group." in done.stderr
    assert "other" in martlet(node, "consumer-groups", "--list").stdout.split()


@pytest.mark.parametrize("line, message", [
    ("share-groups --reset-offsets --group g --topic t --to-latest", "--execute, --dry-run"),
    ("share-groups --describe --group g --members --state", "can't be used with"),
    ("share-groups --group g --skip-record t:0", "expects topic:partition:offset"),
    ("share-groups --group g --skip-record t:0:0 --dry-run", "can't be used with"),
    ("share-groups --group g --redrive", "--execute, --dry-run"),
    ("share-groups --group g --skip-record t:0:0 --omit-missing", "--omit-missing"),
    ("share-groups --list --state Assigning", "Invalid state list"),
    ("console-share-consumer --topic t --release --reject", "can't be used with"),
    ("console-share-consumer --topic t --command-property auto.offset.reset=earliest", "share.auto.offset.reset"),
    ("verifiable-share-consumer --topic t --group-id g --ack-pattern accept", "sync or async"),
    ("verifiable-share-consumer --topic t --group-id g --ack-pattern renew --acknowledgement-mode sync", "other than"),
])
def test_rejects_invalid_options(node, line, message):
    done = martlet(node, *line.split(), check=False)
    assert done.returncode == 1 and message in done.stderr


def test_performance_test_counts_records_and_bytes(node):
    queue(node, "measured", 400)
    check(node, "share-consumer-perf-test --topic measured --group measured --num-records 400 --timeout 120000 "
                "--show-consumer-stats")
    wait_for(lambda: lags(node, "measured") == ["0"], "lag", 60)


@pytest.mark.parametrize("name, options", [
    ("auto", "--max-messages 4 --verbose --offset-reset-strategy earliest"),
    ("pattern", "--max-messages 5 --acknowledgement-mode sync --ack-pattern accept,renew,reject"),
])
def test_verifiable_consumer_reports_records_and_acknowledgements(node, name, options):
    queue(node, name)
    line = f"verifiable-share-consumer --topic {name} --group-id {name} {options}"
    events = []
    for text in run(node, line).splitlines():
        # Java prints this event from a shutdown hook after every run, and offsets and counts in hash order.
        if "shutdown_requested" not in text:
            unordered = r'(?<="offsets":\[)[^]]*|(?<="ackTypeCounts":{)[^}]*'
            events.append(re.sub(unordered, lambda items: ",".join(sorted(items[0].split(","))), text))
    compare(line, "\n".join(events))
