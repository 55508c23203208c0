"""An emulated cloud volume: XFS on a loop device, whose backing file is served by cloud_volume.c."""

import contextlib
import dataclasses
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator

from production_servers import compiled

# Like a network volume, the device splits large requests and has no volatile cache to flush.
QUEUE_SETTINGS = {"max_sectors_kb": "256", "write_cache": "write through"}


class Unavailable(Exception):
    """This machine cannot emulate a volume. The message gives the reason."""


@dataclasses.dataclass
class Volume:
    """The default rates are those of an Amazon EBS gp3 volume, and the latency is an estimate for one."""

    gibibytes: int = 12  # held in memory, as far as they are written
    requests_per_second: int = 3000
    mebibytes_per_second: float = 125
    latency_us: int = 600

    def __str__(self) -> str:
        return f"{self.requests_per_second:,} requests/s, {self.mebibytes_per_second:g} MiB/s, {self.latency_us} µs"


def check_requirements() -> None:
    if os.geteuid():
        raise Unavailable("it needs root")
    for device in ("/dev/fuse", "/dev/loop-control"):
        if not os.path.exists(device):
            raise Unavailable(f"it needs {device}")
    for program in ("losetup", "mkfs.xfs"):
        if not shutil.which(program):
            raise Unavailable(f"it needs {program}")


def set_up(*command: str | pathlib.Path) -> str:
    """Runs a command that a container or the kernel may not permit, and returns its output."""
    process = subprocess.run(command, capture_output=True, text=True, check=False)
    if process.returncode:
        raise Unavailable(f"{command[0]} failed: {process.stderr.strip()}")
    return process.stdout.strip()


@contextlib.contextmanager
def emulated_file(volume: Volume, folder: pathlib.Path) -> Iterator[pathlib.Path]:
    path = folder / "device"
    path.touch()
    # The priority keeps busy cores from adding to the latency. In its own session, the emulator survives Ctrl-C,
    # which it must until the file system is unmounted.
    command = ["nice", "-n", "-10", str(compiled("cloud_volume.c", folder)), str(path)]
    with subprocess.Popen([*command, *map(str, dataclasses.astuple(volume))], stdout=subprocess.PIPE,
                          start_new_session=True) as emulator:
        assert emulator.stdout
        if not emulator.stdout.readline():
            raise Unavailable("the emulator did not start; its error is above")
        try:
            yield path
        finally:
            subprocess.run(["umount", "--lazy", path], check=False)
            with contextlib.suppress(subprocess.TimeoutExpired):
                emulator.wait(30)
            emulator.kill()


@contextlib.contextmanager
def mounted(volume: Volume, folder: pathlib.Path) -> Iterator[pathlib.Path]:
    """Yields the root of an empty volume inside `folder`, and removes the volume afterwards. Raises `Unavailable`."""
    check_requirements()
    with contextlib.ExitStack() as stack:
        file = stack.enter_context(emulated_file(volume, folder))
        device = pathlib.Path(set_up("losetup", "--find", "--show", "--direct-io=on", file))
        stack.callback(subprocess.call, ["losetup", "--detach", device])
        for name, value in QUEUE_SETTINGS.items():
            setting = pathlib.Path("/sys/block", device.name, "queue", name)
            previous = setting.read_text()
            try:
                setting.write_text(value)
            except OSError as error:
                raise Unavailable(f"cannot write {setting}: {error.strerror}") from error
            stack.callback(setting.write_text, previous)
        root = folder / "volume"
        root.mkdir()
        set_up("mkfs.xfs", "-q", "-K", device)
        set_up("mount", "-o", "noatime", device, root)
        stack.callback(subprocess.call, ["umount", "--lazy", root])
        yield root
