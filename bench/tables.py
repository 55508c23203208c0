"""Measures the table writer: its speed beside pyiceberg, its memory for many keys, and a table after many commits.

    make build clients && .build/venv/bin/python bench/tables.py [speed] [keys] [commits]

Each part has its own node, with a directory as the warehouse. MARTLET overrides the binary's path.
"""

import argparse
import io
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import tempfile
import time
from typing import Any

import fastavro
import pyarrow  # type: ignore[import-untyped]
import pyarrow.json  # type: ignore[import-untyped]

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

import prometheus  # noqa: E402
from lake import Lake, child, stored_offsets  # noqa: E402
from martlet_server import cpu_seconds, free_port, wait_for  # noqa: E402

MIB = 1 << 20
# Records repeat after this many, which is more than a page or a dictionary holds.
DISTINCT = 100_000
AVRO_TYPES = {bool: "boolean", int: "long", float: "double", str: "string"}


def order(number: int, r: random.Random) -> dict[str, Any]:
    """Returns a row of 20 fields: seven integers, three doubles, two Booleans and eight strings."""
    return {
        "id": number, "customer": r.randrange(10**7), "product": r.randrange(10**5), "quantity": r.randrange(1, 20),
        "placed": 1_700_000_000_000 + number * 37, "store": r.randrange(500), "points": r.randrange(10**4),
        "price": r.randrange(10**5) / 100, "latitude": r.uniform(-90, 90), "longitude": r.uniform(-180, 180),
        "is_gift": r.random() < 0.1, "is_paid": r.random() < 0.9, "session": r.randbytes(16).hex(),
        "email": f"user{r.randrange(10**7)}@example.com", "country": r.choice(["DE", "US", "JP", "BR", "IN"]),
        "status": r.choice(["placed", "packed", "shipped", "delivered"]), "city": f"City {r.randrange(2000)}",
        "page": f"/products/{r.randrange(10**5)}/reviews", "currency": r.choice(["EUR", "USD"]),
        "agent": f"Mozilla/5.0 (X11; Linux x86_64) Firefox/{r.randrange(100, 130)}.0"}


def writer(lake: Lake) -> int:
    return int(wait_for(lambda: child(lake.node), "table writer", 60, 0.05))


def await_offset(lake: Lake, topic: str, offset: int) -> None:
    def has_reached() -> bool:
        status, body = lake.request("GET", f"/iceberg/v1/namespaces/kafka/tables/{topic}")
        return status == 200 and stored_offsets(body["metadata"]["properties"], topic).get(0) == offset

    wait_for(has_reached, f"offset {offset} of {topic}", 900, 0.2)


def peak_mib(pid: int) -> int:
    return int(re.findall(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) // 1024


def with_pyiceberg(lake: Lake, name: str, values: list[bytes], schema: Any) -> tuple[float, float]:
    """Returns the CPU seconds to decode the records into Arrow, and to append that. Nothing is fetched."""
    begun = time.process_time()
    if name == "json":
        rows = pyarrow.json.read_json(io.BytesIO(b"\n".join(values)))
    else:
        rows = pyarrow.Table.from_pylist([fastavro.schemaless_reader(io.BytesIO(one[5:]), schema) for one in values])
    decoding = time.process_time() - begun
    table = lake.catalog.create_table(f"kafka.{name}_by_pyiceberg", rows.schema)
    table.append(rows.slice(0, 1))  # imports its modules
    begun = time.process_time()
    table.append(rows)
    return decoding, time.process_time() - begun


def speed(lake: Lake, options: argparse.Namespace) -> None:
    chance = random.Random(1)
    rows = [order(number, chance) for number in range(min(DISTINCT, options.records))]
    declared = {"type": "record", "name": "Order", "fields": [
        {"name": name, "type": AVRO_TYPES[type(value)]} for name, value in rows[0].items()]}
    prefix, schema = lake.register("avro-value", json.dumps(declared)), fastavro.parse_schema(declared)
    repeats = options.records // len(rows)

    def avro(row: dict[str, Any]) -> bytes:
        data = io.BytesIO()
        fastavro.schemaless_writer(data, schema, row)
        return prefix + data.getvalue()

    print("| format | bytes a record | writer, MiB/s a core | with the node | writer's peak MiB "
          "| pyiceberg, with decoding | pyiceberg, from Arrow |\n|---|---|---|---|---|---|---|")
    for name in ("avro", "json"):
        values = [avro(row) if name == "avro" else json.dumps(row, separators=(",", ":")).encode() for row in rows]
        size = sum(map(len, values)) / MIB
        lake.create(name, mode=None)
        for _ in range(repeats):
            for value in values:
                lake.producer.produce(name, value)
            assert lake.producer.flush(120) == 0
        node = lake.node.cpu_seconds()
        lake.configure(name, mode="append", commit_interval_ms=10_000)
        pid = writer(lake)
        await_offset(lake, name, repeats * len(rows))
        used, node, peak = cpu_seconds(pid), lake.node.cpu_seconds() - node, peak_mib(pid)
        lake.configure(name, mode="none")
        wait_for(lambda: child(lake.node) is None, "end of the writer", 60, 0.1)
        total = repeats * sum(row["customer"] for row in rows)
        assert lake.duckdb.run(f"SELECT sum(customer) FROM m.kafka.{name}") == f"{total}\n"
        decoding, appending = with_pyiceberg(lake, name, values, schema)
        print(f"| {name} | {size * MIB / len(rows):.0f} | {size * repeats / used:.1f} "
              f"| {size * repeats / (used + node):.1f} | {peak} | {size / (decoding + appending):.1f} "
              f"| {size / appending:.1f} |", flush=True)


def keys(lake: Lake, options: argparse.Namespace) -> None:
    count = options.keys

    def write(step: int, value: int) -> None:
        subprocess.run(
            f"seq {10**15} {step} {10**15 + count - 1} | sed 's/$/ {{\"v\":{value}}}/'"
            f" | kcat -P -b {lake.node.bootstrap} -t keys -K ' '", shell=True, check=True)

    lake.create("keys", mode=None)
    write(1, 0)
    lake.configure("keys", mode="upsert", commit_interval_ms=5000)
    pid, begun = writer(lake), time.monotonic()
    await_offset(lake, "keys", count)
    print("| step | seconds | writer's peak MiB |\n|---|---|---|")
    print(f"| loading {count:,} keys of 16 bytes | {time.monotonic() - begun:.1f} | {peak_mib(pid)} |", flush=True)
    os.kill(pid, signal.SIGKILL)
    begun, updates = time.monotonic(), len(range(0, count, 100))
    write(100, 1)
    await_offset(lake, "keys", count + updates)
    print(f"| a kill, and {updates:,} updates | {time.monotonic() - begun:.1f} | {peak_mib(writer(lake))} |")
    assert lake.duckdb.run("SELECT count(*), sum(v) FROM m.kafka.keys") == f"{count}|{updates}\n"
    assert "martlet.table.memory.max" not in lake.node.output.read_text(), lake.tails()


def commits(lake: Lake, options: argparse.Namespace) -> None:
    """An append and an upsert table each get ten records every 50 ms, and commit every 100 ms."""
    modes, chance, number = ["append", "upsert"], random.Random(1), 0
    port = int(str(lake.settings["martlet.admin.listener"]).split(":")[1])
    for mode in modes:
        lake.create(mode, mode)

    def counts() -> list[int]:
        found = re.findall(r"^martlet_table_commits_total\{.*\} (\d+)", prometheus.get(port, "/metrics")[2], re.M)
        return [*map(int, found)] or [0]

    print("| commits | table | live files | manifests | snapshots | metadata KiB | stored files "
          "| ms between commits | CPU ms a commit |\n|---|---|---|---|---|---|---|---|---|")
    pid = writer(lake)
    for target in (options.commits * fifth // 5 for fifth in range(1, 6)):
        begun, used, before = time.monotonic(), cpu_seconds(pid), sum(counts())
        while number % 200 or min(counts()) < target:
            rows = [{"n": number + one, "key": chance.randrange(10_000)} for one in range(10)]
            for mode in modes:
                lake.write(mode, rows, "key")
            number += 10
            time.sleep(0.05)
        done = sum(counts()) - before
        period, cost = (time.monotonic() - begun) * 1000 * len(modes) / done, (cpu_seconds(pid) - used) * 1000 / done
        for mode in modes:
            await_offset(lake, mode, number)
            table = lake.table(mode)
            manifests = table.current_snapshot().manifests(table.io)
            live = sum(one.added_files_count + one.existing_files_count for one in manifests)
            stored = sum(len(files) for _, _, files in os.walk(table.location().removeprefix("file://")))
            size = os.path.getsize(table.metadata_location.removeprefix("file://")) // 1024
            print(f"| {target} | {mode} | {live} | {len(manifests)} | {len(table.snapshots())} | {size} | {stored} "
                  f"| {period:.0f} | {cost:.1f} |", flush=True)
    assert lake.duckdb.run("SELECT count(*), count(DISTINCT n) FROM m.kafka.append") == f"{number}|{number}\n"
    newest = "SELECT max(n) FROM m.kafka.append GROUP BY key ORDER BY 1"
    assert lake.duckdb.run("SELECT n FROM m.kafka.upsert ORDER BY 1") == lake.duckdb.run(newest)


def main() -> None:
    parts = {part.__name__: part for part in (speed, keys, commits)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", default=[*parts], metavar="PART")
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--keys", type=int, default=10_000_000)
    parser.add_argument("--commits", type=int, default=5000)
    options = parser.parse_args()
    if unknown := set(options.parts) - set(parts):
        parser.error(f"unknown parts {sorted(unknown)}; choose from {[*parts]}")
    for name in options.parts:
        settings = {"martlet.admin.listener": f"127.0.0.1:{free_port()}"}
        with tempfile.TemporaryDirectory() as folder, Lake(pathlib.Path(folder), settings) as lake:
            parts[name](lake.start(), options)
            lake.node.stop()
        print()


if __name__ == "__main__":
    main()
