"""A real RabbitMQ that speaks AMQP 1.0, on free ports."""

import pathlib
import subprocess

import proton
import proton.reactor
import qpid
import suites
from martlet_server import free_port, wait_for

USER, PASSWORD = "martlet", "swift:secret"
CONFIG = """listeners.tcp.local = 127.0.0.1:{port}
default_user = {user}
default_pass = {password}
loopback_users = none
log.console = true
log.file = false
"""


class Durable(proton.reactor.SenderOption):
    def apply(self, sender):
        sender.target.durability = proton.Terminus.DELIVERIES


class RabbitMQ:
    """Its messages outlive a restart."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True)
        self.port, names, distribution = free_port(), free_port(), free_port()
        self.output = self.folder / "rabbitmq.out"
        (self.folder / "rabbitmq.conf").write_text(CONFIG.format(port=self.port, user=USER, password=PASSWORD))
        (self.folder / "enabled_plugins").write_text("[rabbitmq_amqp1_0].\n")
        tree = suites.tree("rabbitmq")
        # Debian's `rabbitmq-server` changes its user; this is what it runs.
        self.scripts = next(tree.glob("usr/lib/rabbitmq/lib/rabbitmq_server-*/sbin"))
        self.environment = suites.environment(tree) | {
            "ERL_ROOTDIR": str(tree / "usr/lib/erlang"), "SYS_PREFIX": str(self.folder),
            "RABBITMQ_PLUGINS_DIR": str(self.scripts.parent / "plugins"),
            # By default Erlang's idle schedulers spin.
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+sbwt none +sbwtdcpu none +sbwtdio none",
            "HOME": str(self.folder), "RABBITMQ_NODENAME": f"test{self.port}@localhost",
            "RABBITMQ_CONFIG_FILE": str(self.folder / "rabbitmq.conf"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(self.folder / "enabled_plugins"),
            "RABBITMQ_MNESIA_BASE": str(self.folder / "data"), "RABBITMQ_LOG_BASE": str(self.folder),
            "RABBITMQ_PID_FILE": str(self.folder / "pid"), "RABBITMQ_DIST_PORT": str(distribution),
            "RABBITMQ_CONF_ENV_FILE": "/dev/null", "ERL_EPMD_PORT": str(names), "ERL_EPMD_ADDRESS": "127.0.0.1",
            # Without a shell that stays in front of it.
            "RUNNING_UNDER_SYSTEMD": "1"}
        # Erlang would leave this one behind.
        self.names = self.spawn(["epmd"])
        self.process = None

    def spawn(self, command):
        with open(self.output, "ab") as output:
            return subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, cwd=self.folder,
                env=self.environment)

    def start(self):
        self.process = self.spawn([f"{self.scripts}/rabbitmq-server"])
        wait_for(self.answers, "answer of RabbitMQ", 600)
        return self

    def answers(self):
        assert self.process.poll() is None, self.tail()
        try:
            self.client().close()
            return True
        except (OSError, proton.ProtonException):
            return False

    def client(self):
        return qpid.Client(self.port, user=USER, password=PASSWORD, allowed_mechs="PLAIN")

    def control(self, *arguments):
        """Runs rabbitmqctl."""
        done = subprocess.run(
            [self.scripts / "rabbitmqctl", *arguments], env=self.environment, capture_output=True, text=True,
            check=False, timeout=300)
        assert done.returncode == 0, done.stdout + done.stderr

    def new_queue(self, name):
        """Makes a queue that outlives a restart; returns its address."""
        client = self.client()
        client.connection.create_sender(f"/queue/{name}", options=Durable())
        client.close()
        return f"/amq/queue/{name}"

    def tail(self):
        return self.output.read_text(errors="replace")[-2000:]

    def kill(self):
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()

    def stop(self):
        """For good."""
        self.kill()
        self.names.kill()
        self.names.wait()
