"""The resources that a node uses, and whether they level off."""

import contextlib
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
# The cache of remote records has a descriptor for each of up to 256 blocks. Their number follows the partitions that
# the node leads and would hide a leak, so they are counted apart. A few evicted blocks may still be open.
MAX_CACHED_BLOCKS = 256 + 16


def open_files(pid):
    names = []
    for path in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # closed since the listing
            names.append(os.readlink(path))
    return names


def sample(node):
    """Returns the current value of each resource."""

    def memory(pid):
        return int(re.findall(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) / 1000

    add_ons, files, data = children(node.process.pid), open_files(node.process.pid), node.folder / "data"
    blocks = sum("/martlet-block-" in name for name in files)
    return {
        "memory MB": memory(node.process.pid), "descriptors": len(files) - blocks, "cached blocks": blocks,
        "children's memory MB": sum(map(memory, add_ons)),
        "children's descriptors": sum(len(open_files(pid)) for pid in add_ons),
        # The reserve file has a fixed size, and comes and goes with the faults.
        "disk MB": (used_bytes(data) - sum(path.stat().st_size for path in data.glob("martlet.reserve"))) / 1e6}


def levels(samples):
    """Returns each resource's median in each third of the samples."""
    thirds = [samples[len(samples) * third // 3:len(samples) * (third + 1) // 3] for third in range(3)]
    return {name: [round(statistics.median(one[name] for one in part), 1) for part in thirds] for name in samples[0]}


def check(samples):
    found = levels(samples)
    assert max(found.pop("cached blocks")) <= MAX_CACHED_BLOCKS
    growing = {name: level for name, level in found.items() if level[2] > level[1] * 1.1 + ALLOWANCES[name]}
    assert not growing, f"still growing (medians of three periods): {growing}"
