"""Measures produce latency while the balancer grows, repairs and shrinks a cluster.

    make build clients && .build/venv/bin/python bench/elasticity.py

Each round checks that no write fails, that every record is read at its offset, that bytes and leaders end within
the tolerance, and that the replicas are equal. All brokers share one disk. MARTLET overrides the binary's path.
"""

import argparse
import pathlib
import statistics
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

import balancing  # noqa: E402
from cluster import Cluster  # noqa: E402
from share_queues import martlet  # noqa: E402

BEFORE = "before"


def run(folder: pathlib.Path, options: argparse.Namespace) -> dict[str, tuple[float, float, float]]:
    """Returns each phase's seconds, and its median and 99th percentile in ms."""
    cluster = Cluster(folder, roles=["broker,controller"] * 3, **balancing.SETTINGS)
    starts: dict[str, float] = {}
    try:
        cluster.start()
        martlet(cluster, "topics", "--create", "--topic", balancing.TOPIC, "--partitions", str(options.partitions))
        load = balancing.SpreadLoad(cluster, options.partitions, options.rate)
        load.preload(options.megabytes * 1_000_000 // balancing.RECORD_BYTES)

        def phase(name: str) -> None:
            load.phase = name
            starts[name] = time.monotonic()
            if name in (BEFORE, balancing.STEADY):
                time.sleep(options.seconds)

        load.start()
        time.sleep(options.warm_up)
        phase(BEFORE)
        balancing.replace_and_resize(cluster, phase)
        phase("")
        load.finish()
        balancing.compare_replicas(cluster)
    finally:
        cluster.close()
    figures = {}
    for (name, start), end in zip(starts.items(), list(starts.values())[1:], strict=False):
        percentiles = statistics.quantiles(load.latencies[name], n=100)
        figures[name] = (end - start, percentiles[49] * 1000, percentiles[98] * 1000)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--partitions", type=int, default=60)
    parser.add_argument("--megabytes", type=int, default=300, help="the records that are written first")
    parser.add_argument("--rate", type=int, default=2000, help="records of 1 KB per second")
    parser.add_argument("--warm-up", type=float, default=5)
    parser.add_argument("--seconds", type=float, default=15, help="the duration of each phase without moves")
    options = parser.parse_args()
    rounds = []
    for _ in range(options.rounds):
        with tempfile.TemporaryDirectory() as folder:
            rounds.append(run(pathlib.Path(folder), options))

    def cell(values: list[float], digits: int) -> str:
        return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f}-{max(values):.{digits}f})"

    print("| phase | seconds | p50 ms | p99 ms | p99 against before |\n|---|--:|--:|--:|--:|")
    for name in rounds[0]:
        columns = [cell([figures[name][index] for figures in rounds], digits) for index, digits in enumerate((0, 1, 1))]
        ratio = cell([figures[name][2] / figures[BEFORE][2] for figures in rounds], 2)
        print(f"| {name} | {' | '.join(columns)} | {ratio} |")


if __name__ == "__main__":
    main()
