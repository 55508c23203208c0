"""The programs of a machine on which only `make test` has run. They are the PATH of the core suite,
so that a test cannot depend on a program that this machine happens to have."""

import atexit
import functools
import os
import pathlib
import shutil
import subprocess
import tempfile

FULL_PATH = os.environ["PATH"]
# On every Debian system, although no essential package contains a file of that name.
REQUIRED = ["awk", "mount", "umount", "which"]
# From scripts/install-clients and the LIBRARIES of scripts/make/build.mk.
INSTALLED = ["as", "curl", "gcc", "ip", "jar", "java", "javac", "kcat", "keytool", "ld", "openssl",
             "python3", "xz"]


def essential_programs() -> set[str]:
    """Returns the names of the programs in Debian's essential packages."""
    listing = ["dpkg-query", "--show", "--showformat", "${Essential} ${binary:Package}\n"]
    lines = subprocess.check_output(listing, text=True).splitlines()
    packages = [line.removeprefix("yes ") for line in lines if line.startswith("yes ")]
    files = subprocess.check_output(["dpkg-query", "--listfiles", *packages], text=True)
    paths = map(pathlib.PurePath, files.splitlines())
    return {file.name for file in paths if file.parent.name in ("bin", "sbin")}


@functools.cache
def path() -> str:
    """Returns a directory with a link to each program. It exists until this process exits."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="martlet-path-"))
    atexit.register(shutil.rmtree, directory)
    directory.chmod(0o755)
    for name in essential_programs().union(REQUIRED, INSTALLED):
        if program := shutil.which(name, path=FULL_PATH):
            (directory / name).symlink_to(os.path.abspath(program))
    return str(directory)
