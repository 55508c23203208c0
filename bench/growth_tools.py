"""Scenarios of the command line's listings, and of scrapes."""

import dataclasses
import functools
import re
import resource
import subprocess
from collections.abc import Callable

from growth_meter import ALL, ONE, Round, Row, Scenario, Scenarios
from growth_population import CROWDED_TOPIC, PLAIN_TOPIC, Size
from installation import NODES, OPERATOR
from martlet_server import BINARY
from sessions import TIMEOUT_SECONDS, require

TOOL, HTTP = "tool", "HTTP"
# The commands that list nothing of a running cluster. Every other command of `martlet --help` needs a listing.
WITHOUT_LISTING = set("""
    server server-stop gateway connect-standalone connect-distributed connect-mirror-maker connect
    streams-application-reset delete-records console-producer console-consumer console-share-consumer
    producer-perf-test consumer-perf-test share-consumer-perf-test e2e-latency verifiable-producer verifiable-consumer
    verifiable-share-consumer replica-verification storage remote-storage secure dump-log check-history""".split())


@dataclasses.dataclass(frozen=True)
class Listing:
    """A command. Unless it names a file of a node, it gets the options that connect it to the cluster."""

    command: str
    # A string that the output has once for each item, and the number of items.
    marker: str = ""
    items: Callable[[Size], int] = lambda _: 1
    scope: str = ALL
    codes: tuple[int, ...] = (0,)


LISTINGS = [
    Listing("topics --list", "topic-", lambda size: size.topics),
    Listing("topics --describe", "Leader:", lambda size: size.topics),
    Listing("topics --describe --under-replicated-partitions"),
    # The argument is a pattern, which the tool compares with all names.
    Listing(f"topics --describe --topic {PLAIN_TOPIC}", "Leader:"),
    Listing("configs --describe --entity-type topics", "topic-", lambda size: size.topics),
    Listing("configs --describe --entity-type users", "user-", lambda size: size.users),
    Listing("configs --describe --entity-type groups"),
    Listing(f"configs --describe --topic {CROWDED_TOPIC}", "segment.ms", scope=ONE),
    Listing("consumer-groups --list", "group-", lambda size: size.groups),
    Listing("consumer-groups --describe --all-groups", "topic-", lambda size: size.groups),
    Listing("consumer-groups --describe --group group-000001", "topic-", scope=ONE),
    Listing("groups --list", "group-", lambda size: size.groups),
    Listing("share-groups --list", "group-share", lambda size: size.other_groups),
    Listing("share-groups --describe --all-groups", PLAIN_TOPIC, lambda size: size.other_groups),
    Listing("streams-groups --list", "group-streams", lambda size: size.other_groups),
    Listing("streams-groups --describe --all-groups", "group-streams", lambda size: size.other_groups),
    Listing("transactions list", "transaction-", lambda size: size.transactional_ids),
    Listing("transactions describe --transactional-id transaction-000000", "transaction-", scope=ONE),
    Listing(f"transactions describe-producers --topic {CROWDED_TOPIC} --partition 0", "\n",
            lambda size: size.producer_ids),
    Listing("transactions find-hanging --broker-id 1"),
    Listing("reassign-partitions --list"),
    Listing("rebalance plan"),
    Listing("acls --list", "User:user-", lambda size: size.acls),
    Listing("acls --list --topic topic-000000", "User:user-", scope=ONE),
    Listing("delegation-tokens --describe", f"User:{OPERATOR}", lambda size: size.tokens),
    Listing("client-metrics --list", "probe-metrics", scope=ONE),
    Listing("leader-election --election-type preferred --all-topic-partitions"),
    Listing("get-offsets", "topic-", lambda size: size.topics),
    Listing("log-dirs --describe", "topic-", lambda size: size.topics * len(NODES)),
    Listing("cluster list-endpoints", "127.0.0.1", scope=ONE),
    Listing("metadata-quorum describe --status", "LeaderId", scope=ONE),
    Listing("features describe", "metadata.version", scope=ONE),
    Listing("broker-api-versions", "Produce", scope=ONE),
    Listing("scrub status"),
    Listing("apply --export", "topic-", lambda size: size.topics),
    Listing("link list"),
    Listing("tables --list"),
    # `doctor` exits with 1 to 3 for its findings, such as a loopback address.
    Listing("doctor --seconds 1", "\n", codes=(0, 1, 2, 3)),
    Listing(f"trace --topic {PLAIN_TOPIC} --partition 0 --offset 0", PLAIN_TOPIC),
    Listing("set-aside list --config {node}/server.properties"),
    Listing("metadata-shell --directory {node}/data/__cluster_metadata-0 ls /image/topics/byName", "topic-",
            lambda size: size.topics),
]


def commands() -> set[str]:
    """Returns the commands of the binary that need a listing."""
    usage = subprocess.run([BINARY, "--help"], capture_output=True, text=True, check=True).stdout
    return set(re.findall(r"(?m)^  ([a-z][a-z0-9-]+)  ", usage)) - WITHOUT_LISTING


def children_cpu() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_listing(listing: Listing, run: Round) -> None:
    """Measures the CPU time of the tool and of the nodes together."""
    site = run.site
    arguments = [word.format(node=site.nodes[0].folder) for word in listing.command.split()]
    if "{node}" not in listing.command:
        arguments += ["--bootstrap-server", site.bootstrap, "--command-config", str(site.tool_config)]
    if arguments[0] in ("doctor", "trace"):
        arguments += [f"--metrics={number}=127.0.0.1:{port}" for number, port in site.admin_ports.items()]
    name, _, options = listing.command.partition(" ")
    row, before = Row(name, TOOL, listing.scope, options), children_cpu()
    with run.metered(row, [listing]):
        done = subprocess.run([BINARY, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=TIMEOUT_SECONDS, check=False)
    run.costs[row] += children_cpu() - before
    require(done.returncode in listing.codes, f"exit code {done.returncode}: {(done.stderr or done.stdout)[-300:]}")
    found, expected = done.stdout.count(listing.marker), listing.items(site.size)
    require(found >= expected, f"the output has {found} of {expected} items")


SCENARIOS = Scenarios(
    Scenario(listing.command, (listing.command.split()[0],), TOOL, functools.partial(run_listing, listing))
    for listing in LISTINGS)


@SCENARIOS.add("/metrics", on=[HTTP])
def scrape(run: Round) -> None:
    for query, marker in [("?detail=summary", b"\nkafka_"), ("", b'topic="topic-')]:
        bodies: list[bytes] = []
        with run.metered(Row("/metrics", HTTP, ALL, query), bodies):
            bodies += [run.site.scrape(number, query) for number in NODES]
        require(all(marker in body for body in bodies), f"/metrics{query} lacks {marker!r}")
