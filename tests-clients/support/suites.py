"""Test suites: `core` needs only clients, and each of the others needs one more server.

A test belongs to a suite through its fixtures or a marker. The suite's programs are unpacked under
.build/servers, and are available only to its tests, so a test cannot end up in the wrong suite.
"""

import os
import pathlib
import subprocess
import sysconfig

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Each suite's marker, and the fixture that puts a test into the suite.
FIXTURES = {
    "postgres": "postgres",
    "mariadb": "mariadb",
    "activemq": "activemq",
    "rabbitmq": "rabbitmq",
    "mosquitto": "mosquitto",
    "kerberos": "kerberos",
    "prometheus": "new_prometheus",
    "browser": "browser",
    "tables": "new_lake",
}
# The suites of the running test. Outside pytest, all of them are available.
available = set(FIXTURES)
_unpacked: set[str] = set()


def tree(suite: str) -> pathlib.Path:
    """Returns the folder with the suite's packages, and unpacks them if necessary."""
    assert suite in available, f"this test needs the marker @pytest.mark.{suite}"
    if suite not in _unpacked:
        subprocess.run([ROOT / "scripts/install-servers", suite], check=True)
        _unpacked.add(suite)
    return ROOT / ".build/servers" / suite


def libraries(folder: pathlib.Path) -> pathlib.Path:
    """Returns the folder of shared libraries in an unpacked tree."""
    return folder / "usr/lib" / str(sysconfig.get_config_var("MULTIARCH"))


def environment(folder: pathlib.Path) -> dict[str, str]:
    """Returns an environment in which an unpacked tree's programs and libraries come first."""
    shared = libraries(folder)
    paths = [shared, folder / "lib" / shared.name, folder / "usr/lib", shared / "pulseaudio"]
    return os.environ | {
        "PATH": f"{folder}/usr/bin:{folder}/usr/sbin:{os.environ['PATH']}",
        "LD_LIBRARY_PATH": ":".join(map(str, paths)),
    }
