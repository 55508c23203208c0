"""A PostgreSQL server of the test's own, with a log that can be read."""

import os
import pathlib
import pwd
import shutil
import subprocess
import tempfile

import suites
from martlet_server import free_port

PASSWORD = "secret"


class PostgresServer:
    """Its superuser is `postgres`. The server refuses to run as root."""

    def __init__(self):
        # Short and open to the server's user, unlike the folders of tests.
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="postgres-"))
        self.port = free_port()
        self.user = pwd.getpwnam("nobody") if os.getuid() == 0 else None
        (self.folder / "password").write_text(PASSWORD)
        if self.user:
            os.chown(self.folder, self.user.pw_uid, self.user.pw_gid)
            os.chown(self.folder / "password", self.user.pw_uid, self.user.pw_gid)
        self.data = self.folder / "data"
        tree = suites.tree("postgres").resolve()
        if self.user and not all(path.stat().st_mode & 0o001 for path in (tree, *tree.parents)):
            # The server's user cannot reach the checkout, which may be under /root.
            tree = shutil.copytree(
                tree, self.folder / "programs", symlinks=True, ignore=shutil.ignore_patterns("bitcode", "locale"))
        self.programs = next(tree.glob("usr/lib/postgresql/*/bin"))
        self.environment = suites.environment(tree) | {"PATH": f"{self.programs}:{os.environ['PATH']}"}
        self.run("initdb", "-D", self.data, "-U", "postgres", "-A", "scram-sha-256", "--pwfile",
                 self.folder / "password", "-E", "UTF8", "--locale=C", "--no-sync")
        with open(self.data / "postgresql.conf", "a") as settings:
            settings.write(f"port={self.port}\nlisten_addresses='127.0.0.1'\nwal_level=logical\nfsync=off\njit=off\n"
                           f"unix_socket_directories='{self.folder}'\n")
        self.start()

    def run(self, program, *arguments):
        user = {"user": self.user.pw_uid, "group": self.user.pw_gid, "extra_groups": []} if self.user else {}
        subprocess.run(
            [self.programs / program, *arguments], check=True, stdout=subprocess.DEVNULL, cwd=self.folder,
            timeout=120, env=self.environment, **user)

    def start(self):
        self.run("pg_ctl", "-D", self.data, "-l", self.folder / "log", "-w", "start")

    def stop(self, mode="fast"):
        self.run("pg_ctl", "-D", self.data, "-m", mode, "-w", "stop")

    def sql(self, database, text):
        """What psql prints."""
        done = subprocess.run(
            [self.programs / "psql", "-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres", "-d", database,
             "-qAt", "-v", "ON_ERROR_STOP=1"],
            input=text, capture_output=True, text=True, check=False, timeout=120,
            env=self.environment | {"PGPASSWORD": PASSWORD})
        assert done.returncode == 0, done.stderr
        return done.stdout
