import os
import pathlib
import sys

import pytest

import control_plane
from engine import Engine
from machine import ROOT, Machine
from release import Release

sys.path.append(str(ROOT / "tests-clients/support"))
PACKAGES = ROOT / ".build/package"


def pytest_sessionstart(session):
    if os.geteuid() != 0:
        raise pytest.UsageError("these tests make machines of their own: run them as root")


def one(folder, pattern):
    found = list(pathlib.Path(folder).glob(pattern))
    assert len(found) == 1, f"{folder}/{pattern}: {found}; run `make package`"
    return found[0]


@pytest.fixture
def debian_package():
    return one(PACKAGES, "*.deb")


@pytest.fixture
def tarball():
    return one(PACKAGES, "*.tar.gz")


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    engine = Engine(tmp_path_factory.mktemp("engine"))
    yield engine
    engine.close()


@pytest.fixture(scope="module")
def image(engine):
    """The name of the image in the engine."""
    return engine.load(one(PACKAGES, "*-image.tar"))


@pytest.fixture(scope="module")
def cluster(engine):
    control_plane.start(engine)
    return engine


@pytest.fixture
def release(cluster, image, request):
    """A release of the chart whose pods run."""
    release = Release(cluster, "run-" + request.node.name.replace("_", "-")[5:30].strip("-"))
    yield release
    # A test that has failed may have left a container paused, which cannot be stopped.
    cluster.run("podman", "unpause", "--all")
    release.close()


@pytest.fixture(params=["bookworm", "trixie"])
def machine(request, tmp_path):
    """A bare Debian 12 and 13."""
    machine = Machine(tmp_path, request.param)
    yield machine
    machine.close()
