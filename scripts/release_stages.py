"""The stages of `make release-check` and `make soak`. Those of a lane run in the order of this file.

A stage should take less than half an hour on two cores, because an interruption repeats it.
"""

import dataclasses
import enum
import os
import pathlib
import re
import shlex
import shutil
import subprocess
from collections.abc import Callable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[1]


def has_previous_release() -> bool:
    release = re.findall(r"PREVIOUS_RELEASE := (\w+)", (ROOT / "scripts/make/release.mk").read_text())[0]
    found = subprocess.run(["git", "cat-file", "-e", release], cwd=ROOT, capture_output=True, check=False)
    return found.returncode == 0 or "PREVIOUS_MARTLET" in os.environ


# The only reasons for which a stage is skipped. A build that fails is a failure.
PREREQUISITES: dict[str, Callable[[], bool]] = {
    "KAFKA_HOME": lambda: "KAFKA_HOME" in os.environ,
    "KAFKA_2_8_HOME": lambda: "KAFKA_2_8_HOME" in os.environ,
    "micromamba": lambda: shutil.which("micromamba") is not None,
    "root": lambda: os.geteuid() == 0,
    "the previous release's commit or PREVIOUS_MARTLET": has_previous_release,
}


class Lane(enum.Enum):
    """The first three lanes run side by side. Each value is the range of ports for the lane's servers."""

    # Many short tests at a time.
    TESTS = "10081-24999"
    # Long tests, which mostly wait.
    LONG = "25000-31999"
    # Work without deadlines, which takes the CPU time that the other lanes leave.
    COMPUTING = "32000-32767"
    # Runs when the others have ended, because it needs an idle machine.
    ALONE = "10081-32767"


@dataclasses.dataclass(frozen=True)
class Stage:
    """A command that bash runs in the repository's root, after `make` has built the targets."""

    name: str
    command: str
    targets: tuple[str, ...] = ()
    needs: tuple[str, ...] = ()
    # Whether the command runs pytest once. At least one test must then pass.
    is_pytest: bool = False
    lane: Lane = Lane.TESTS


def tests(
        name: str, paths: str, *, marker: str = "slow", options: str = "", variables: str = "", conda: str = "",
        targets: str = "", needs: tuple[str, ...] = (), workers: int = 4, lane: Lane = Lane.TESTS) -> Stage:
    """Returns a stage of client tests. A path with a leading `!` is excluded; `conda` names servers."""
    words = [f"{'--ignore=' * path.startswith('!')}tests-clients/{path.lstrip('!')}" for path in paths.split()]
    pytest = f".build/venv/bin/python -m pytest {'-s' if workers == 1 else f'-n {workers}'}"
    command = f"{variables} {pytest} -m {shlex.quote(marker)} {options} {' '.join(words)}"
    built = ("programs", "clients", *targets.split(), *(f".build/{server}" for server in conda.split()))
    return Stage(
        name, " ".join(command.split()), built, needs + ("micromamba",) * bool(conda), is_pytest=True, lane=lane)


def computing(name: str, command: str, *targets: str) -> Stage:
    return Stage(name, command, targets, lane=Lane.COMPUTING)


def in_parts(count: int, stage: Stage) -> Iterator[Stage]:
    """Divides a stage's tests among several stages."""
    for part in range(1, count + 1):
        yield dataclasses.replace(stage, name=f"{stage.name}/{part}", command=f"{stage.command} --part={part}/{count}")


def seeds(flags: str, count: int) -> Stage:
    """Returns the stage of one kind of world."""
    name = "-".join(flags.replace("--", "").replace(",", " ").split()) or "default"
    command = f"$(realpath .build/release)/simulate {flags} --jobs $(nproc) --seeds 1...{count}"
    return computing(f"seeds/{name}", command, "build-simulate")


def simulated_bugs() -> list[str]:
    """The planted bugs that the simulator must find, here and in `make planted`."""
    # No seed is known for these. The power cuts among the debug build's unit tests find them.
    by_power_cuts = {
        "unnamed-journal", "unjournaled-roll", "replayed-truncation", "dropped-journal-entries",
        "replayed-closed-segment"}
    source = (ROOT / "Sources/Base/KafkaWire/PlantedBug.swift").read_text()
    return [bug for bug in re.findall(r'case \w+ = "(.*)"', source) if bug not in by_power_cuts]


def planted_bugs(parts: int) -> Iterator[Stage]:
    bugs = simulated_bugs()
    for part in range(parts):
        names = ",".join(bugs[part::parts])
        command = f".build/planted/release/simulate --planted {names} --seeds 1...10000 --minutes 30"
        yield computing(f"planted/{part + 1}", command, "build-planted")


def fuzzing(parts: int, seconds: int) -> Iterator[Stage]:
    """Each fuzz target gets new inputs for `seconds`."""
    names = sorted(path.name for path in (ROOT / "Tests/Simulation/FuzzTargetsTests/Corpus").iterdir())
    for part in range(parts):
        command = f"scripts/fuzz --seconds {seconds} {' '.join(names[part::parts])}"
        yield Stage(f"fuzz/new/{part + 1}", command, ("libraries",))


MYSQL = "MYSQL_HOME=$PWD/.build/mysql"
MILLION = "RECORDS=1000000 SECONDS=600"
APACHE = ("KAFKA_HOME",)
DEBUG_BUILD = "build-debug-tests TARGET=all"
LONG = Lane.LONG
# The simulator's kinds of world, and the number of seeds of each.
WORLDS = {
    "": 300, "--short": 300, "--alone": 500,
    "--operators": 300, "--operators --short": 300, "--operators --alone": 300,
    "--swift-clients": 200, "--swift-clients --short": 200, "--swift-clients --alone": 200,
    "--swift-clients --operators": 200, "--swift-clients --operators --short": 200,
    # Nodes that live long, and nodes that only crash.
    "--operators --without crash,disk": 200, "--operators --without partition,reset,clog,halt": 200,
    "--streams": 1000, "--shares": 1000, "--damage": 1000, "--healing": 1000, "--mixed": 400, "--balance": 400,
    "--tiers": 800, "--tiers --damage": 400, "--tiers --without store,deposition": 200, "--backups": 400,
    "--links": 800,
}

STAGES = [
    # The slow tests, by directory.
    tests("soak/storage", "storage"),
    *in_parts(2, tests("soak/replication", "replication !replication/test_chaos.py")),
    *in_parts(2, tests("soak/links", "links !links/test_link_kafka_2_8.py")),
    tests("soak/tiering", "tiering !tiering/test_tiered_soak.py", conda="minio seaweedfs"),
    tests("soak/broker", "broker", variables="FRAMES=20000"),
    tests("soak/clients", "clients !clients/test_streams.py"),
    tests("soak/connect", "connect !connect/test_java_workers.py"),
    tests("soak/java-workers", "connect/test_java_workers.py", conda="mongodb", workers=2),
    tests("soak/connectors", "connectors !connectors/test_connector_soak.py !connectors/test_connector_accidents.py",
          conda="minio opensearch"),
    tests("soak/coordinators", "coordinators"),
    *in_parts(2, tests("soak/databases", "databases", variables=MYSQL, conda="mysql")),
    tests("soak/deployments", "deployments"),
    tests("soak/gateway", "gateway", workers=2),
    tests("soak/manual", "manual", variables="STRICT=1"),
    tests("soak/monitoring", "monitoring"),
    tests("soak/shares", "shares"),
    tests("soak/tables", "tables !tables/test_random_schemas.py !tables/test_capture.py", targets=".build/spark",
          conda="minio"),
    tests("soak/table-schemas", "tables/test_random_schemas.py", targets=".build/spark", workers=2),
    tests("soak/tls", "tls !tls/test_dependent_package.py"),
    tests("soak/tools", "tools"),
    tests("soak/streams", "clients/test_streams.py", variables="RECORDS=1000000 KILLS=50 NODE_KILLS=20", workers=2),
    *in_parts(3, tests(
        "soak/connector-kills", "connectors/test_connector_soak.py", variables=MILLION, conda="seaweedfs opensearch",
        workers=2)),
    tests("soak/tiered-kills", "tiering/test_tiered_soak.py", conda="minio seaweedfs", workers=2),

    # Tests of CI, with more rounds.
    *(tests(f"soak/compaction/{seed}", "storage/test_compaction_kill.py", marker="not slow",
            variables=f"SEED={seed} ROUNDS=50") for seed in (1, 2)),
    tests("soak/add-ons", "deployments/test_add_ons.py", marker="not slow", variables="KILLS=60"),
    tests("soak/requests", "broker/test_frames.py gateway/test_rest.py", marker="not slow",
          variables="FRAMES=20000 EXAMPLES=10"),
    tests("soak/s3-formats", "connectors/test_s3_formats.py", marker="not slow", variables="SCHEMAS=300"),

    tests("all-features", "release/test_all_features.py", variables="SECONDS=3600", workers=1, lane=LONG),
    tests("upgrade", "release/test_upgrade.py", targets="previous-release", workers=1, lane=LONG,
          needs=("the previous release's commit or PREVIOUS_MARTLET",)),
    *(tests(f"chaos/{name}", "replication/test_chaos.py", variables=f"SEED={name} ROUNDS=100 {variables}",
            workers=1, lane=LONG)
      for name, variables in {"plain": "", "tls": "TLS=1", "five-nodes": "NODES=5 LONGEST_PAUSE=20"}.items()),
    *in_parts(2, tests(
        "soak/connector-accidents", "connectors/test_connector_accidents.py", variables=MYSQL,
        conda="seaweedfs opensearch mysql", lane=LONG)),
    tests("soak/table-capture", "tables/test_capture.py", variables=MYSQL, conda="mysql", targets=".build/spark",
          workers=2, lane=LONG),

    # The tests that CI skips without Apache Kafka.
    *in_parts(3, tests(
        "apache/mixed", "replication/test_mixed_cluster.py", marker="not slow", needs=APACHE, workers=1, lane=LONG)),
    tests("apache/healing", "replication/test_mixed_healing.py", marker="not slow", needs=APACHE, workers=1, lane=LONG),
    tests("apache/other", "replication/test_cluster_restart.py security/test_kerberos.py "
          "security/test_oauth_endpoints.py shares/test_share_state.py storage/test_journal.py "
          "coordinators/test_deposed_coordinator.py",
          marker="not slow", needs=APACHE, workers=2, lane=LONG),
    tests("apache/2.8/records", "links/test_link_kafka_2_8.py", needs=("KAFKA_2_8_HOME",), workers=1, lane=LONG),
    tests("apache/2.8/migration", "links !links/test_link_kafka_2_8.py",
          marker="core or slow", options="-k kafka_2_8", needs=("KAFKA_2_8_HOME",), workers=1, lane=LONG),
    Stage("packages", "make package-test", ("package",), ("root", "micromamba"), is_pytest=True, lane=LONG),

    *(seeds(flags, count) for flags, count in WORLDS.items()),
    computing(
        "seeds/tables",
        "TABLE_SEEDS=1000 make --assume-old=build-tests test-swift FILTER=TableWriterCoreTests.SimulationTests",
        "build-tests"),
    computing("power-cuts", "make --assume-old=build-tests power-cuts", "build-tests"),

    # Each of the following groups needs a build of its own.
    *planted_bugs(parts=4),
    computing("marks", "make --assume-old=build-planted marks", "build-planted"),
    computing("debug/build", "true", DEBUG_BUILD),
    computing("tsan/build", "true", "build-tsan"),
    Stage("debug/tests", "make test-debug", (DEBUG_BUILD,)),
    Stage("tsan/swift", "make --assume-old=build-tsan test-tsan-swift", ("build-tsan",)),
    *(Stage(f"tsan/clients/{part}", f"make --assume-old=build-tsan test-tsan-clients TSAN_PART={part}/4",
            ("build-tsan",), is_pytest=True) for part in range(1, 5)),
    Stage("fuzz/smoke", "make fuzz-smoke"),
    *fuzzing(parts=2, seconds=20),
    tests("dependent-package", "tls/test_dependent_package.py", workers=1),

    tests("timing", ".", marker="timing", workers=1, lane=Lane.ALONE),
]
