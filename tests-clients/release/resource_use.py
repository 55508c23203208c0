"""The resources that a node uses, and whether they level off."""

import os
import pathlib
import re
import statistics

from gray_faults import used_bytes
from martlet_server import children

# Caches and logs need several minutes to reach their limits, so a shorter period cannot be judged.
MIN_SECONDS = 1200
# The growth from the middle third of a period to the last third may be a tenth, plus this amount.
ALLOWANCES = {"memory MB": 4, "descriptors": 16, "children's memory MB": 16, "children's descriptors": 16, "disk MB": 4}


def sample(node):
    """Returns the current value of each resource in ALLOWANCES."""

    def memory(pid):
        return int(re.findall(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) / 1000

    add_ons = children(node.process.pid)
    return {
        "memory MB": memory(node.process.pid), "descriptors": node.open_files(),
        "children's memory MB": sum(map(memory, add_ons)),
        "children's descriptors": sum(len(os.listdir(f"/proc/{pid}/fd")) for pid in add_ons),
        "disk MB": used_bytes(node.folder / "data") / 1e6}


def levels(samples):
    """Returns each resource's median in each third of the samples."""
    thirds = [samples[len(samples) * third // 3:len(samples) * (third + 1) // 3] for third in range(3)]
    return {name: [round(statistics.median(one[name] for one in part), 1) for part in thirds] for name in ALLOWANCES}


def check(samples):
    growing = {name: level for name, level in levels(samples).items() if level[2] > level[1] * 1.1 + ALLOWANCES[name]}
    assert not growing, f"still growing (medians of three periods): {growing}"
