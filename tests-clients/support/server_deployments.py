"""The deployments of deployments.yaml, moved to free loopback ports and a test's directory.

The variable DEPLOYMENTS names the directory of that file and of verdicts.json. The default is `deployments`."""

import os
import pathlib
import re

import yaml

from martlet_server import free_port

DEFAULT_FOLDER = pathlib.Path(__file__).parents[1] / "deployments"
FOLDER = pathlib.Path(os.environ.get("DEPLOYMENTS", DEFAULT_FOLDER))
DEPLOYMENTS = yaml.safe_load((FOLDER / "deployments.yaml").read_text())
ABSOLUTE_PATH = re.compile(r"(?<![\w/.])/(?=(etc|opt|var|tmp|mnt|bitnami)/)")
LISTENER = re.compile(r"([\w-]+)://[^,]*:\d+")
MOUNTED_CONFIG = "/mnt/shared/config/server.properties"


def config_key(name):
    """Returns the config that a variable spells, by the rules of apache/kafka."""
    key = re.sub("^KAFKA_(CFG_)?", "", name).lower().replace("_", ".")
    return key.replace("...", "-").replace("..", "_") if name.startswith("KAFKA_") else name


def properties_text(configs):
    return "".join(f"{key}={value}\n" for key, value in configs.items())


class Node:
    """`environment` and `file` are the node's variables and the entries of its config file."""

    def __init__(self, deployment, own, root):
        self.root = root
        self.environment = deployment.get("environment", {}) | own.get("environment", {})
        self.file = deployment.get("file", {}) | own.get("file", {})
        bound = self["listeners"] or self["advertised.listeners"]
        if not self["listeners"]:
            # The images would bind all interfaces.
            self.environment["KAFKA_LISTENERS"] = bound
        self.ports = {name: free_port() for name in LISTENER.findall(bound)}

    def __getitem__(self, key):
        configs = self.file | {config_key(name): value for name, value in self.environment.items()}
        return configs.get(key, "")

    def protocol(self, listener):
        pairs = [pair.strip().split(":") for pair in self["listener.security.protocol.map"].split(",") if pair]
        return dict(pairs).get(listener, "PLAINTEXT" if listener == "CONTROLLER" else listener)

    def path(self, absolute):
        return self.root / absolute.lstrip("/")

    def write(self, absolute, text):
        self.path(absolute).parent.mkdir(parents=True, exist_ok=True)
        self.path(absolute).write_text(text)
        return self.path(absolute)

    def relocate(self, controllers, provider):
        """Replaces hosts, ports, paths and the identity provider's address, and nothing else."""
        for settings in self.environment, self.file:
            for name, value in settings.items():
                if config_key(name) in ("listeners", "advertised.listeners"):
                    value = LISTENER.sub(lambda found: f"{found[1]}://127.0.0.1:{self.ports[found[1]]}", value)
                if config_key(name) == "controller.quorum.voters":
                    value = re.sub(r"(\d+)@[^,]+", lambda found: f"{found[1]}@127.0.0.1:{controllers[found[1]]}", value)
                value = re.sub(r"https?://[^/\s]+", provider, value)
                settings[name] = ABSOLUTE_PATH.sub(f"{self.root}/", value)


class Deployment:
    """The nodes of one deployment, with their files."""

    def __init__(self, settings, folder, provider):
        self.settings = settings
        self.image = self.settings.get("image")
        self.users = self.settings.get("users", {})
        owns = self.settings.get("nodes", [{}])
        self.nodes = [Node(self.settings, own, folder / str(index)) for index, own in enumerate(owns)]
        controllers = {
            node["node.id"] or node["broker.id"]: node.ports.get(node["controller.listener.names"])
            for node in self.nodes}
        for node in self.nodes:
            node.root.mkdir(parents=True)
            node.relocate(controllers, provider)
            for path, text in self.settings.get("files", {}).items():
                node.write(path, text + "\n")
            if node.file:
                node.write(MOUNTED_CONFIG, properties_text(node.file))

    def store_tasks(self, authority):
        """Returns the tasks with which the program Authentications writes the nodes' stores."""
        return [
            {"store": str(node.path(path)), "password": self.settings["store-password"]}
            | ({"certificate": authority.path("ca.pem")} if "trust" in path else {"key": authority.path("node.p12")})
            for node in self.nodes for path in self.settings.get("stores", [])]

    def scram_options(self):
        """Returns the options of `storage format` that create the SCRAM users."""
        return [
            f"--add-scram={mechanism}=[name={user},password={password}]"
            for mechanism in self.settings.get("scram", []) for user, password in self.users.items()]

    def listeners(self):
        """Returns the protocol and port of each listener name, on the first node that has it."""
        return {
            name: (node.protocol(name), port) for node in reversed(self.nodes) for name, port in node.ports.items()}
