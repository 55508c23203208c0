"""A bare Debian in a folder: its own copy of a root by debootstrap, and a network of its own, in which all
ports are free and nothing but 127.0.0.1 can be reached. Needs root."""

import configparser
import os
import pathlib
import shlex
import signal
import subprocess
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
ROOTS = pathlib.Path(os.environ.get("ROOTS", ROOT / ".build/roots"))
# Lives as long as the test, and its namespaces with it: `cat` ends when the test closes its input.
HOLD = """
ip link set lo up
mount -t proc proc "$1/proc"
mount --rbind /dev "$1/dev"
echo ready
exec cat
"""


def wait_for(condition, what, seconds=30, pause=0.01):
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"no {what} within {seconds} s"
        time.sleep(pause)


def bare_root(release):
    """The folder of a release with Debian's required packages and apt, made once."""
    root = ROOTS / release
    if not (root / "usr/bin/apt").exists():
        sources = ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages"]
        mirrors = subprocess.run(sources, check=True, capture_output=True, text=True).stdout.split()
        mirror = next(mirror for mirror in mirrors if "security" not in mirror)
        root.parent.mkdir(parents=True, exist_ok=True)
        subprocess.run(["debootstrap", "--variant=minbase", release, root, mirror], check=True)
    return root


class Machine:
    """`root` is its file system."""

    def __init__(self, folder, release=None):
        self.root = pathlib.Path(folder) / "root"
        if release:
            subprocess.run(["cp", "-a", "--reflink=auto", bare_root(release), self.root], check=True)
        for name in ["proc", "dev", "tmp", "etc"]:
            (self.root / name).mkdir(parents=True, exist_ok=True)
        (self.root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        self.services = []
        self.holder = subprocess.Popen(
            ["unshare", "--net", "--mount", "sh", "-ec", HOLD, "sh", self.root],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.holder.stdout.readline() == "ready\n"

    def close(self):
        for service in self.services:
            service.kill()
        self.holder.stdin.close()
        self.holder.wait()

    def beside(self, *command):
        """A command line that runs a program of the host in this machine's network."""
        return ["nsenter", f"--target={self.holder.pid}", "--net", *map(str, command)]

    def within(self, *command, user="root", directory="/", **environment):
        """A command line that runs a program of this machine; its process is the program's."""
        names = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8"} | environment
        return [
            "nsenter", f"--target={self.holder.pid}", "--net", "--mount",
            "env", "-i", *(f"{name}={value}" for name, value in names.items()),
            "/usr/sbin/chroot", f"--userspec={user}", str(self.root),
            "sh", "-c", 'cd "$0" && exec "$@"', directory, *map(str, command)]

    def run(self, *command, input=None, code=0, **options):
        """Runs a program to its end; returns what it printed."""
        done = subprocess.run(
            self.within(*command, **options), input=input, text=True, timeout=120, check=False,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert done.returncode == code, f"{command}: {done.returncode}\n{done.stdout}"
        return done.stdout

    def copy(self, file, folder="/tmp"):
        """Brings a file of the host here; returns its path."""
        subprocess.run(["cp", file, f"{self.root}{folder}"], check=True)
        return f"{folder}/{pathlib.Path(file).name}"

    def kcat(self, *arguments, input=None):
        """kcat of the host, against this machine's port 9092."""
        done = subprocess.run(
            self.beside("kcat", "-b", "localhost:9092", *arguments), input=input, text=True,
            capture_output=True, timeout=60, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def spawn(self, *command, **options):
        """Starts a node and does not wait for it."""
        service = Service(self, self.within(*command, **options))
        self.services.append(service)
        service.spawn()
        return service

    def start(self, *command, **options):
        """Starts a node and returns it once it says that it is ready."""
        service = self.spawn(*command, **options)
        wait_for(service.is_ready, "ready node")
        return service

    def start_unit(self, name):
        """The command of a systemd unit, as its user and in its directory."""
        unit = configparser.ConfigParser(strict=False, interpolation=None, delimiters=["="])
        unit.optionxform = str
        unit.read(self.root / f"usr/lib/systemd/system/{name}.service")
        section = unit["Service"]
        return self.start(
            *shlex.split(section["ExecStart"]), user=f"{section['User']}:{section['Group']}",
            directory=section["WorkingDirectory"])


class Service:
    """A program that runs until it is stopped."""

    def __init__(self, machine, command):
        self.command = command
        self.output = machine.root.parent / f"service-{len(machine.services)}.out"
        self.process = None

    def spawn(self):
        with open(self.output, "w") as output:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                start_new_session=True)

    def start(self):
        """Starts it again."""
        self.spawn()
        wait_for(self.is_ready, "ready node")

    def is_ready(self):
        text = self.output.read_text()
        assert self.process.poll() is None, text
        return "Martlet is ready" in text or "Martlet Connect is ready" in text

    def kill(self):
        """As by `kill -9`, with the programs that a starter script has started."""
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        assert self.process.wait(60) == 0, self.output.read_text()
