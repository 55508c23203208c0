"""A MariaDB or MySQL server with a binlog, for the tests of the MySQL source.

MariaDB is Debian's package. MySQL is the installation in MYSQL_HOME, such as conda-forge's mysql-server and
mysql-client; tests that need it are skipped without that variable.
"""

import os
import pathlib
import shutil
import subprocess
import tempfile

import suites
from martlet_server import free_port, wait_for

MYSQL_HOME = os.environ.get("MYSQL_HOME")
USER, PASSWORD = "capture", "s3cret pass"
GRANTS = "SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT"
COMMON = [
    "--bind-address=127.0.0.1", "--skip-name-resolve", "--log-bin=binlog", "--sync-binlog=0",
    "--innodb-flush-log-at-trx-commit=2", "--innodb-flush-method=nosync", "--innodb-buffer-pool-size=32M",
    "--innodb-use-native-aio=0", "--innodb-file-per-table=0", "--character-set-server=utf8mb4",
    "--performance-schema=0"]
MARIADB = ["--binlog-format=ROW", "--innodb-log-file-size=8M", "--debug-no-sync"]
# MySQL 5.7 lacks the options with the prefix "loose", which it then ignores.
MYSQL = ["--loose-mysqlx=0", "--loose-mysql-native-password=ON", "--enforce-gtid-consistency=ON",
         "--innodb-doublewrite=0", "--loose-innodb-redo-log-capacity=16M", "--loose-innodb-log-writer-threads=0",
         "--loose-innodb-log-spin-cpu-pct-hwm=0"]


class MySQLServer:
    """A server with the account USER, which has the privileges that the connector needs."""

    def __init__(self, flavor: str = "mariadb", *options: str, server_id: int = 1) -> None:
        self.is_mariadb = flavor == "mariadb"
        # A short path, because the length of a socket's path is limited.
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="mysql-"))
        self.data, self.socket, self.port = self.folder / "data", self.folder / "socket", free_port()
        tree = suites.tree("mariadb") if self.is_mariadb else None
        self.home = tree / "usr" if tree else pathlib.Path(MYSQL_HOME)
        self.environment = suites.environment(tree) if tree else dict(os.environ)
        self.command = [
            self.home / ("sbin/mariadbd" if tree else "bin/mysqld"), "--no-defaults", f"--basedir={self.home}",
            f"--datadir={self.data}", f"--tmpdir={self.folder}", f"--socket={self.socket}", f"--port={self.port}",
            f"--server-id={server_id}", *(["--user=root"] if os.geteuid() == 0 else []), *COMMON,
            *(MARIADB if tree else MYSQL)]
        self.options = list(options)
        self.monitor = None
        self.initialize(server_id)
        self.start()
        self.sql(f"""SET sql_log_bin = 0; CREATE USER {USER}@'127.0.0.1' IDENTIFIED BY '{PASSWORD}';
                     GRANT {GRANTS} ON *.* TO {USER}@'127.0.0.1'""")

    def initialize(self, server_id):
        self.data.mkdir()
        if self.is_mariadb:
            scripts = [(self.home / f"share/mysql/mysql_system_tables{name}.sql").read_text() for name in ("", "_data")]
            arguments = ["--bootstrap", "--skip-log-bin"]
            script = "CREATE DATABASE mysql;\nUSE mysql;\nSET @auth_root_socket = NULL;\n" + "".join(scripts)
        else:
            arguments, script = ["--initialize-insecure"], ""
        done = subprocess.run(
            self.command + arguments, input=script, env=self.environment, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr[-3000:]
        (self.data / "auto.cnf").write_text(f"[auto]\nserver-uuid=00000000-0000-4000-8000-{server_id:012}\n")

    def start(self):
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(self.command + self.options, env=self.environment, stdout=log, stderr=log)

        def is_ready():
            assert self.process.poll() is None, (self.folder / "log").read_text()[-3000:]
            return self.socket.exists() and self.run("DO 1").returncode == 0

        wait_for(is_ready, "database server", 180, interval=0.1)

    def client(self, charset="utf8mb4"):
        return [
            self.home / "bin" / ("mariadb" if self.is_mariadb else "mysql"), "--no-defaults", f"--socket={self.socket}",
            "--user=root", "--batch", "--skip-column-names", "--comments", "--binary-mode",
            f"--default-character-set={charset}"]

    def run(self, statements, charset="utf8mb4"):
        return subprocess.run(
            self.client(charset), input=statements.encode("utf-8" if charset == "utf8mb4" else charset),
            env=self.environment, capture_output=True, check=False)

    def poll(self, statement):
        """Returns the rows of a statement, or none if it fails. The client stays open, because its start is costly."""
        self.monitor = self.monitor or subprocess.Popen(
            [*self.client(), "--force", "--unbuffered"], env=self.environment, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, encoding="utf-8", errors="replace")
        assert self.process.poll() is None, "the server has ended"
        print(f"{statement};\nSELECT 'END';", file=self.monitor.stdin, flush=True)
        rows = []
        while (line := self.monitor.stdout.readline()) != "END\n":
            assert line, "the client has ended"
            rows.append(line.rstrip("\n").split("\t"))
        return rows

    def sql(self, statements: str, charset: str = "utf8mb4") -> str:
        """Runs statements as root in one session, and returns their rows as lines."""
        done = self.run(statements, charset)
        assert done.returncode == 0, done.stderr.decode(errors="replace")[-1500:]
        return done.stdout.decode()

    def config(self, prefix: str, **more: object) -> dict[str, object]:
        """Returns the class and the connection keys of a connector."""
        return {
            "connector.class": "io.debezium.connector.mysql.MySqlConnector", "database.hostname": "127.0.0.1",
            "database.port": self.port, "database.user": USER, "database.password": PASSWORD,
            "database.server.id": 5400, "topic.prefix": prefix,
        } | {key.replace("_", "."): value for key, value in more.items()}

    def readers(self):
        """Returns the IDs of the sessions that read the binlog."""
        rows = self.poll("SELECT id, command FROM information_schema.processlist")
        assert rows, "the list of sessions is not available"
        return [session for session, command in rows if command.startswith("Binlog Dump")]

    def disconnect_readers(self) -> None:
        """Ends the sessions that read the binlog; the server notices a closed connection only when it writes."""
        wait_for(lambda: not [self.poll(f"KILL {reader}") for reader in self.readers()], "no binlog reader", 120)

    def kill(self):
        self.process.kill()
        self.process.wait()
        if self.monitor:
            self.monitor.kill()
            self.monitor.communicate()
            self.monitor = None

    def close(self) -> None:
        self.kill()
        shutil.rmtree(self.folder)
