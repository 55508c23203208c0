"""Podman with its own storage, in a network namespace from which nothing else can be reached. Needs root."""

import glob
import os
import resource
import subprocess

from machine import ROOT, wait_for

PODMAN = ROOT / ".build/podman"
KUBERNETES = ROOT / ".build/kubernetes"
# The namespaces live until the test closes the input of `cat`. Podman keeps its state in /run and /dev/shm,
# and calls itself without its environment, so its libraries must be in the loader's cache.
HOLD = """
ip link set lo up
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
ldconfig -X -C /run/ld.so.cache "$0"
mount --bind /run/ld.so.cache /etc/ld.so.cache
echo ready
exec cat
"""


class Engine:
    def __init__(self, folder):
        self.folder, self.processes = folder, []
        self.socket = "unix:///run/podman.sock"
        self.environment = {
            "HOME": str(folder), "DOCKER_HOST": self.socket, "KUBECONFIG": f"{folder}/kubeconfig",
            "PATH": f"{folder}/bin:{PODMAN}/usr/bin:{PODMAN}/usr/sbin:/usr/sbin:/usr/bin:{KUBERNETES}/bin",
            "CONTAINERS_CONF": f"{folder}/containers.conf", "CONTAINERS_STORAGE_CONF": f"{folder}/storage.conf"}
        libraries, = glob.glob(f"{PODMAN}/usr/lib/*-linux-gnu")
        self.configure(libraries)
        self.holder = subprocess.Popen(
            ["unshare", "--net", "--mount", "sh", "-ec", HOLD, libraries],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.holder.stdout.readline() == b"ready\n"
        self.spawn("podman", "system", "service", "--time=0", self.socket)
        wait_for(lambda: self.succeeds("podman", "--url", self.socket, "version"), "Podman service")

    def configure(self, libraries):
        # Podman's own defaults may exceed this machine's hard limits.
        max_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        files = {
            ".config/containers/policy.json": '{"default": [{"type": "insecureAcceptAnything"}]}',
            "storage.conf": f'[storage]\ndriver="overlay"\nrunroot="/run/storage"\ngraphroot="{self.folder}/storage"\n',
            "containers.conf": f"""
                [containers]
                default_ulimits = ["nofile={max_files}:{max_files}", "nproc=4096:4096"]
                log_driver = "k8s-file"
                seccomp_profile = "{PODMAN}/usr/share/containers/seccomp.json"
                [network]
                network_backend = "netavark"
                network_config_dir = "{self.folder}/networks"
                [engine]
                cgroup_manager = "cgroupfs"
                events_logger = "file"
                runtime = "runc"
                conmon_path = ["{PODMAN}/usr/bin/conmon"]
                helper_binaries_dir = ["{PODMAN}/usr/lib/podman"]
                """}
        for name in ["iptables", "ip6tables"]:
            files[f"bin/{name}"] = (
                f'#!/bin/sh\nXTABLES_LIBDIR={libraries}/xtables exec {PODMAN}/usr/sbin/{name}-legacy "$@"\n')
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)
            (self.folder / name).chmod(0o755)

    def close(self):
        for process in reversed(self.processes):
            process.kill()
            process.wait()
        self.remove_containers()
        self.holder.stdin.close()
        self.holder.wait()

    def remove_containers(self):
        self.run("podman", "rm", "--all", "--force", "--volumes", "--time=0")

    def command(self, command, environment):
        variables = [f"{name}={value}" for name, value in (self.environment | environment).items()]
        enter = ["nsenter", f"--target={self.holder.pid}", "--net", "--mount"]
        return [*enter, "env", "-i", *variables, *map(str, command)]

    def spawn(self, *command, log=None):
        """Starts a program of the host in the namespaces. Its output goes to the file `log`."""
        with open(log or self.folder / f"{os.path.basename(command[0])}.log", "w") as output:
            self.processes.append(subprocess.Popen(
                self.command(command, {}), stdin=subprocess.DEVNULL, stdout=output, stderr=output))
        return self.processes[-1]

    def attempt(self, *command, input="", **environment):
        return subprocess.run(
            self.command(command, environment), input=input, text=True, capture_output=True, timeout=600, check=False)

    def succeeds(self, *command, **options):
        return self.attempt(*command, **options).returncode == 0

    def run(self, *command, code=0, **options):
        """Returns the standard output, or the standard error if a failure is expected."""
        done = self.attempt(*command, **options)
        assert done.returncode == code, f"{command}: {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
        return done.stderr if code else done.stdout

    def load(self, archive):
        """Returns the name of the loaded image. `podman load` would read it as OCI, which has no health check."""
        image = self.run("podman", "pull", "--quiet", f"docker-archive:{archive}").strip()
        return self.run("podman", "image", "inspect", "--format={{index .RepoTags 0}}", image).strip()

    def logs(self, container):
        done = self.attempt("podman", "logs", container)
        return done.stdout + done.stderr

    def get(self, url, *options):
        """Returns the status and the body of an HTTP response; the status is 0 without a response."""
        done = self.attempt("curl", "--silent", "--max-time", "20", "--write-out", "%{http_code}", *options, url)
        return int(done.stdout[-3:]), done.stdout[:-3]
