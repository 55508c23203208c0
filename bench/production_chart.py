"""Draws the medians of `production.py --json` as an SVG chart: Martlet's defaults against Apache Kafka's."""

import argparse
import json
import pathlib
import statistics
from collections.abc import Iterator

# Title, subtitle, workload prefix and figure.
PANELS = (
    ("Median latency, ms", "10,000 records/s; lower is better", "node", "p50 ms"),
    ("99th percentile latency, ms", "10,000 records/s; lower is better", "node", "p99 ms"),
    ("Server CPU per record, µs", "10,000 records/s; lower is better", "node", "CPU µs/record"),
    ("Throughput, records/s", "full rate; higher is better", "full", "records/s"),
)
PARTITIONS = (100, 1000)
SERVERS = {
    "martlet": ("Martlet: syncs before it acknowledges", "#0969da"),
    "kafka": ("Apache Kafka: acknowledges without a sync", "#9aa4af"),
}
MARGIN, HEADER, PANEL_WIDTH, PANEL_HEIGHT, LABEL_WIDTH, BAR_WIDTH = 20, 90, 400, 150, 115, 205
# The value of each round, by workload, server and figure.
Results = dict[str, dict[str, dict[str, list[float]]]]


def text(x: float, y: float, content: str, weight: str = "normal") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" font-weight="{weight}">{content}</text>'


def bar(x: float, y: float, width: float, color: str) -> str:
    return f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.1f}" height="15" rx="2" fill="{color}"/>'


def panel(results: Results, number: int) -> Iterator[str]:
    title, subtitle, prefix, figure = PANELS[number]
    left, top = MARGIN + number % 2 * PANEL_WIDTH, HEADER + number // 2 * PANEL_HEIGHT
    medians = {(count, server): statistics.median(results[f"{prefix}-{count}"][server][figure])
               for count in PARTITIONS for server in SERVERS}
    yield text(left, top, title, "bold")
    yield text(left, top + 18, subtitle)
    for row, count in enumerate(PARTITIONS):
        yield text(left, top + 53 + row * 45, f"{count:,} partitions")
        for position, (server, (_, color)) in enumerate(SERVERS.items()):
            value, y = medians[count, server], top + 32 + row * 45 + position * 18
            width = value / max(medians.values()) * BAR_WIDTH
            yield bar(left + LABEL_WIDTH, y, width, color)
            yield text(left + LABEL_WIDTH + width + 6, y + 12, f"{float(f'{value:.3g}'):,.10g}")


def chart(results: Results) -> Iterator[str]:
    width, height = MARGIN + 2 * PANEL_WIDTH, HEADER + 2 * PANEL_HEIGHT - MARGIN
    yield (f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" '
           'role="img" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#1f2328">')
    yield "<title>Latency, CPU and throughput of Martlet and Apache Kafka</title>"
    yield "<style>@media (prefers-color-scheme: dark) { text { fill: #e6edf3 } #card { fill: #151b23 } }</style>"
    # An opaque background keeps the text legible when the page's theme differs from the browser's.
    yield f'<rect id="card" width="{width}" height="{height}" rx="8" fill="#f6f8fa"/>'
    yield text(MARGIN, 28, "Default settings, one node, Java client, keyed records of 1 KB", "bold")
    for number, (label, color) in enumerate(SERVERS.values()):
        yield bar(MARGIN + number * PANEL_WIDTH, 42, 15, color)
        yield text(MARGIN + number * PANEL_WIDTH + 22, 54, label)
    for number in range(len(PANELS)):
        yield from panel(results, number)
    yield "</svg>\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("json", type=pathlib.Path)
    parser.add_argument("svg", type=pathlib.Path)
    options = parser.parse_args()
    try:
        options.svg.write_text("\n".join(chart(json.loads(options.json.read_text()))), encoding="utf-8")
    except KeyError as missing:
        parser.error(f"{options.json} lacks {missing}: run production.py 'node-*' 'full-*' with KAFKA_HOME set")


if __name__ == "__main__":
    main()
