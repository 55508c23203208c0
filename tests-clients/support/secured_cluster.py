"""A cluster with mutual TLS on every listener, SCRAM between brokers and for clients, and ACLs."""

import ssl

from confluent_kafka.admin import (
    AclBinding, AclOperation, AclPermissionType, AdminClient, ResourcePatternType, ResourceType)

import wire
from certificates import Authority
from cluster import Cluster, Node
from fault_proxy import FaultProxy
from martlet_server import free_port, wait_for

MECHANISM = "SCRAM-SHA-512"
LOGIN_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"
# `node` is a super user, `app` has ACLs, and `guest` has none. Each has the password NAME-secret.
USERS = ["node", "app", "guest"]


def jaas_config(user):
    return f'{LOGIN_MODULE} required username="{user}" password="{user}-secret";'


class SecuredNode(Node):
    """Serves brokers and clients on `sasl_port`, and the tests' own requests on `port`."""

    def __init__(self, cluster, number):
        super().__init__(cluster, number)
        self.advertised_sasl = self.sasl_port = free_port()
        if cluster.proxied:
            self.proxies.append(FaultProxy(self.sasl_port))
            self.advertised_sasl = self.proxies[-1].port
        for port in (self.port, self.controller_port):
            wire.TLS_CONTEXTS[port] = cluster.context

    def write_config(self, settings=None):
        ports = [("SSL", self.port, self.advertised), ("SASL_SSL", self.sasl_port, self.advertised_sasl)]
        ports = ports if self.is_broker else []
        ports += [("CONTROLLER", self.controller_port, self.advertised_controller)] if self.is_controller else []
        authority = self.cluster.authority
        super().write_config({
            "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port, _ in ports),
            "advertised.listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, _, port in ports),
            "listener.security.protocol.map": "SSL:SSL,SASL_SSL:SASL_SSL,CONTROLLER:SSL",
            "inter.broker.listener.name": "SASL_SSL",
            "ssl.keystore.type": "PKCS12", "ssl.keystore.location": authority.path("node.p12"),
            "ssl.keystore.password": "sesame",
            "ssl.truststore.type": "PEM", "ssl.truststore.location": authority.path("ca.pem"),
            "ssl.client.auth": "required", "listener.name.sasl_ssl.ssl.client.auth": "required",
            "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
            "sasl.enabled.mechanisms": MECHANISM, "sasl.mechanism.inter.broker.protocol": MECHANISM,
            f"listener.name.sasl_ssl.{MECHANISM.lower()}.sasl.jaas.config": jaas_config("node"),
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:node",
        } | (settings or {}))

    def format_flags(self):
        users = USERS if self.is_controller else []
        return [f"--add-scram={MECHANISM}=[name={user},password={user}-secret]" for user in users]


class SecuredCluster(Cluster):
    """Its clients authenticate as `app`, which may use topics, groups and transactions."""

    node_type = SecuredNode

    def __init__(self, folder, *arguments, **settings):
        self.authority = Authority(folder / "certificates")
        for name in ("node", "client"):
            self.authority.sign(name)
        self.context = ssl.create_default_context(cafile=self.authority.path("ca.pem"))
        self.context.load_cert_chain(self.authority.path("node.store.pem"))
        self.client_settings = self.settings_of("app")
        self.java_settings = [
            "security.protocol=SASL_SSL", f"sasl.mechanism={MECHANISM}",
            f"sasl.jaas.config={jaas_config('app')}",
            "ssl.truststore.type=PEM", f"ssl.truststore.location={self.authority.path('ca.pem')}",
            "ssl.keystore.type=PEM", f"ssl.keystore.location={self.authority.path('client.store.pem')}"]
        administrator = [line.replace(jaas_config("app"), jaas_config("node")) for line in self.java_settings]
        (folder / "admin.properties").write_text("\n".join(administrator) + "\n")
        self.tool_options = ["--command-config", folder / "admin.properties"]
        super().__init__(folder, *arguments, **settings)

    def settings_of(self, user):
        """Returns librdkafka's settings for a user."""
        return {
            "security.protocol": "SASL_SSL", "sasl.mechanism": MECHANISM, "sasl.username": user,
            "sasl.password": f"{user}-secret", "ssl.ca.location": self.authority.path("ca.pem"),
            "ssl.certificate.location": self.authority.path("client.pem"),
            "ssl.key.location": self.authority.path("client.key")}

    @property
    def bootstrap(self):
        return ",".join(f"127.0.0.1:{node.advertised_sasl}" for node in self.nodes if node.is_broker)

    def admin(self, user):
        return AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0} | self.settings_of(user))

    def start(self, seconds=30.0):
        super().start(seconds)
        acls = [
            AclBinding(kind, "*", ResourcePatternType.LITERAL, "User:app", "*", AclOperation.ALL,
                       AclPermissionType.ALLOW)
            for kind in (ResourceType.TOPIC, ResourceType.GROUP, ResourceType.TRANSACTIONAL_ID)]
        admin = self.admin("node")
        for created in admin.create_acls(acls, request_timeout=seconds).values():
            created.result()
        ports = [node.port for node in self.nodes if node.is_broker]
        wait_for(lambda: all(wire.acl_count(port) == len(acls) for port in ports), "ACLs on every broker", seconds)

    def close(self):
        super().close()
        for node in self.nodes:
            for port in (node.port, node.controller_port):
                wire.TLS_CONTEXTS.pop(port, None)
