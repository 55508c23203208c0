"""The end-to-end tutorial runs as written and prints the results that it shows."""

import shlex

import pytest

import suites
from martlet_server import BINARY
from test_manual import commands, shell  # noqa: F401

PAGE = "getting-started/tutorial.md"
CLEAN_UP = "kill $application $connector"
# What the reader's browser requests in the step before the clean-up.
CONSOLE = """
console=http://localhost:8082/console
token=$(curl -fsS $console/topics/order-totals | sed -n 's/.*"console-token" content="\\([^"]*\\)".*/\\1/p')
echo "console: $(curl -sS --json '{}' -H "x-martlet-token: $token" -H "Origin: http://localhost:8082" \\
    $console/api/topics/order-totals/search)"
"""


@pytest.mark.postgres
def test_changes_in_postgresql_reach_the_console(shell, tmp_path):  # noqa: F811
    (tmp_path / "bin/order-totals").symlink_to(BINARY.parent / "order-totals")
    postgres = suites.tree("postgres")
    programs = next(postgres.glob("usr/lib/postgresql/*/bin"))
    steps, clean_up = commands(PAGE).split(CLEAN_UP)
    script = shlex.quote(steps + CONSOLE + CLEAN_UP + clean_up)
    # PostgreSQL refuses to run as root. This also shows that Martlet needs no privileges.
    output = shell(
        f"export PATH={shlex.quote(str(programs))}:$PATH\n"
        f"export LD_LIBRARY_PATH={shlex.quote(str(suites.libraries(postgres)))}\n"
        f"unshare --map-user=65534 --map-group=65534 bash -euo pipefail -c {script}",
        seconds=180,
    )
    for line in filter(None, commands(PAGE, "text").splitlines()):
        assert line in output, output
    console = next(line for line in output.splitlines() if line.startswith("console: "))
    assert console.count("grace") == 2 and "3000" in console, console
