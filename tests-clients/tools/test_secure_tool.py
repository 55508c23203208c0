"""`martlet secure` never hands out an existing certificate as another identity."""

import subprocess

from martlet_server import BINARY


def test_a_name_keeps_its_identity(tmp_path):
    def secure(arguments):
        return subprocess.run(
            [BINARY, "secure", *arguments.split()], cwd=tmp_path, capture_output=True, text=True, check=False)

    for arguments in ["init", "node --name billing --host 10.1.2.3 --host db", "client --name alice"] * 2:
        assert secure(arguments).returncode == 0, arguments
    files = {path: path.read_bytes() for path in (tmp_path / "secure").iterdir()}
    for arguments in "client --name billing", "client --name node", "node --name alice", "node --name billing --host x":
        done = secure(arguments)
        assert done.returncode == 1 and "exists, and is not the certificate of" in done.stderr, arguments
    assert {path: path.read_bytes() for path in (tmp_path / "secure").iterdir()} == files
