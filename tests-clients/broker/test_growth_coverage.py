"""The benchmark of growth keeps up with the binary."""

import subprocess
import sys

from martlet_server import ROOT


def test_every_advertised_api_and_every_tool_has_a_scenario(tmp_path):
    command = [sys.executable, ROOT / "bench/growth.py", "--coverage", "--directory", tmp_path]
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 0, done.stderr
