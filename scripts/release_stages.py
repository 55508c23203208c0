"""The stages of `make release-check` and `make soak`, in the order in which they run.

A stage should take less than half an hour on two cores, because an interruption repeats it.
"""

import dataclasses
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


@dataclasses.dataclass(frozen=True)
class Stage:
    """A command that bash runs in the repository's root, after `make` has built the targets."""

    name: str
    command: str
    targets: tuple[str, ...] = ()
    needs: tuple[str, ...] = ()
    # Whether the command runs pytest once. At least one test must then pass.
    is_pytest: bool = False


def tests(
        name: str, paths: str, *, marker: str = "slow", options: str = "", variables: str = "", conda: str = "",
        targets: str = "", needs: tuple[str, ...] = ()) -> Stage:
    """Returns a stage of client tests. A path with a leading `!` is excluded; `conda` names servers."""
    words = [f"{'--ignore=' * path.startswith('!')}tests-clients/{path.lstrip('!')}" for path in paths.split()]
    command = f"{variables} .build/venv/bin/python -m pytest -s -m {shlex.quote(marker)} {options} {' '.join(words)}"
    built = ("programs", "clients", *targets.split(), *(f".build/{server}" for server in conda.split()))
    return Stage(name, " ".join(command.split()), built, needs + ("micromamba",) * bool(conda), is_pytest=True)


def in_parts(count: int, stage: Stage) -> Iterator[Stage]:
    """Divides a stage's tests among several stages."""
    for part in range(1, count + 1):
        yield dataclasses.replace(stage, name=f"{stage.name}/{part}", command=f"{stage.command} --part={part}/{count}")


def seeds(name: str, flags: str, count: int, chunk: int) -> Iterator[Stage]:
    for first in range(1, count, chunk):
        chosen = f"{first}...{min(count, first + chunk - 1)}"
        command = f".build/release/simulate {flags} --jobs $(nproc) --seeds {chosen}"
        yield Stage(f"seeds/{name}/{first}", command, ("build-simulate",))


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
        yield Stage(f"planted/{part + 1}", command, ("build-planted",))


def fuzzing(parts: int, seconds: int) -> Iterator[Stage]:
    """Each fuzz target gets new inputs for `seconds`."""
    names = sorted(path.name for path in (ROOT / "Tests/Simulation/FuzzTargetsTests/Corpus").iterdir())
    for part in range(parts):
        command = f"scripts/fuzz --seconds {seconds} {' '.join(names[part::parts])}"
        yield Stage(f"fuzz/new/{part + 1}", command, ("libraries",))


MYSQL = "MYSQL_HOME=$PWD/.build/mysql"
MILLION = "RECORDS=1000000 SECONDS=600"
APACHE = ("KAFKA_HOME",)

STAGES = [
    # Tests of CI, with more rounds.
    *(tests(f"soak/compaction/{seed}", "storage/test_compaction_kill.py", marker="not slow",
            variables=f"SEED={seed} ROUNDS=50") for seed in range(1, 7)),
    tests("soak/add-ons", "deployments/test_add_ons.py", marker="not slow", variables="KILLS=60"),
    tests("soak/requests", "broker/test_frames.py gateway/test_rest.py", marker="not slow",
          variables="FRAMES=20000 EXAMPLES=10"),
    tests("soak/s3-formats", "connectors/test_s3_formats.py", marker="not slow", variables="SCHEMAS=300"),

    # The slow tests, by directory.
    tests("soak/broker", "broker", variables="FRAMES=20000"),
    tests("soak/clients", "clients !clients/test_streams.py"),
    tests("soak/streams", "clients/test_streams.py", variables="RECORDS=1000000 KILLS=50 NODE_KILLS=20"),
    tests("soak/connect", "connect !connect/test_java_workers.py"),
    tests("soak/java-workers", "connect/test_java_workers.py", conda="mongodb"),
    tests("soak/connectors", "connectors !connectors/test_connector_soak.py !connectors/test_connector_accidents.py",
          conda="minio opensearch"),
    *in_parts(2, tests(
        "soak/connector-accidents", "connectors/test_connector_accidents.py", options="-n 3", variables=MYSQL,
        conda="seaweedfs opensearch mysql")),
    *in_parts(11, tests(
        "soak/connector-kills", "connectors/test_connector_soak.py", variables=MILLION, conda="seaweedfs opensearch")),
    tests("soak/coordinators", "coordinators"),
    *in_parts(8, tests("soak/databases", "databases", variables=MYSQL, conda="mysql")),
    tests("soak/deployments", "deployments"),
    tests("soak/gateway", "gateway"),
    *in_parts(2, tests("soak/links", "links !links/test_link_kafka_2_8.py")),
    tests("soak/manual", "manual", variables="STRICT=1"),
    tests("soak/monitoring", "monitoring"),
    *in_parts(2, tests("soak/replication", "replication !replication/test_chaos.py")),
    tests("soak/shares", "shares"),
    tests("soak/storage", "storage"),
    tests("soak/table-schemas", "tables/test_random_schemas.py", targets=".build/spark"),
    tests("soak/table-capture", "tables/test_capture.py", variables=MYSQL, conda="mysql", targets=".build/spark"),
    tests("soak/tables", "tables !tables/test_random_schemas.py !tables/test_capture.py", targets=".build/spark",
          conda="minio"),
    tests("soak/tiering", "tiering !tiering/test_tiered_soak.py", conda="minio seaweedfs"),
    *in_parts(2, tests("soak/tiered-kills", "tiering/test_tiered_soak.py", conda="minio seaweedfs")),
    tests("soak/tls", "tls !tls/test_dependent_package.py"),
    tests("soak/tools", "tools"),

    *(tests(f"chaos/{name}", "replication/test_chaos.py", variables=f"SEED={name} ROUNDS=100 {variables}")
      for name, variables in {"plain": "", "tls": "TLS=1", "five-nodes": "NODES=5 LONGEST_PAUSE=20"}.items()),
    tests("upgrade", "release/test_upgrade.py", targets="previous-release",
          needs=("the previous release's commit or PREVIOUS_MARTLET",)),
    tests("all-features", "release/test_all_features.py", variables="SECONDS=3600"),

    # The tests that CI skips without Apache Kafka.
    *in_parts(3, tests("apache/mixed", "replication/test_mixed_cluster.py", marker="not slow", needs=APACHE)),
    tests("apache/healing", "replication/test_mixed_healing.py", marker="not slow", needs=APACHE),
    tests("apache/other", "replication/test_cluster_restart.py security/test_kerberos.py "
          "security/test_oauth_endpoints.py shares/test_share_state.py storage/test_journal.py "
          "coordinators/test_deposed_coordinator.py",
          marker="not slow", needs=APACHE),
    tests("apache/2.8/records", "links/test_link_kafka_2_8.py", needs=("KAFKA_2_8_HOME",)),
    tests("apache/2.8/migration", "links !links/test_link_kafka_2_8.py",
          marker="core or slow", options="-k kafka_2_8", needs=("KAFKA_2_8_HOME",)),

    Stage("seeds/all-kinds", "make --assume-old=build-tests simulate-seeds SHARE=1 TIMES=10", ("build-simulate",)),
    *seeds("short", "--short", 1_000, 1_000),
    *seeds("streams", "--streams", 20_000, 10_000),
    *seeds("shares", "--shares", 20_000, 20_000),
    *seeds("tiers", "--tiers", 20_000, 10_000),
    *seeds("damage", "--damage", 10_000, 10_000),
    *seeds("healing", "--healing", 20_000, 10_000),
    *seeds("mixed", "--mixed", 3_000, 3_000),
    *seeds("tiers-damage", "--tiers --damage", 10_000, 5_000),
    *seeds("backups", "--backups", 10_000, 5_000),
    *seeds("links", "--links", 20_000, 5_000),
    *seeds("balance", "--balance", 2_000, 2_000),
    Stage(
        "seeds/tables", "TABLE_SEEDS=1000 make test-swift FILTER=TableWriterCoreTests.SimulationTests", ("build-tests",)
    ),
    Stage("power-cuts", "make power-cuts"),

    # Each of the following groups needs a build of its own.
    Stage("debug", "make test-debug"),
    *planted_bugs(parts=4),
    Stage("marks", "make marks"),
    Stage("fuzz/smoke", "make fuzz-smoke"),
    *fuzzing(parts=4, seconds=60),
    Stage("tsan/swift", "make --assume-old=build-tsan test-tsan-swift", ("build-tsan",)),
    *(Stage(f"tsan/clients/{part}", f"make --assume-old=build-tsan test-tsan-clients TSAN_PART={part}/4",
            ("build-tsan",), is_pytest=True) for part in range(1, 5)),
    tests("dependent-package", "tls/test_dependent_package.py"),
    Stage("packages", "make package-test", ("package",), ("root", "micromamba"), is_pytest=True),
]
