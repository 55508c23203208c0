"""Derives the server.properties and the options of `storage format` that the start scripts of apache/kafka,
confluentinc/cp-kafka and bitnami/kafka derive, so that Apache Kafka can run a compose file without a container."""

from server_deployments import config_key

DEFAULT_CLUSTER_ID = "5L6g3nShT-eMCtK--X86sw"
MODULES = "org.apache.kafka.common.security"


def apache(node):
    variables = dict(node.environment)
    secrets = node.path("/etc/kafka/secrets")
    if "SSL://" in variables.get("KAFKA_ADVERTISED_LISTENERS", ""):
        checks_clients = variables.get("KAFKA_SSL_CLIENT_AUTH") in ("required", "requested")
        for part in ["KEY", "KEYSTORE"] + ["TRUSTSTORE"] * checks_clients:
            prefix = f"KAFKA_SSL_{part}_"
            variables[prefix + "PASSWORD"] = (secrets / variables[prefix + "CREDENTIALS"]).read_text().strip()
            if part != "KEY":
                variables[prefix + "LOCATION"] = secrets / variables[prefix + "FILENAME"]
    configs = {config_key(name): value for name, value in variables.items() if name.startswith("KAFKA_")}
    return node.file | configs, [f"--cluster-id={variables.get('CLUSTER_ID', DEFAULT_CLUSTER_ID)}"]


def jaas(mechanism, own, users):
    options = [f'username="{own[0]}" password="{own[1]}"'] if own else []
    if mechanism != "PLAIN":
        return " ".join([f"{MODULES}.scram.ScramLoginModule required", *options]) + ";"
    options += [f'user_{user}="{password}"' for user, password in users + ([own] if own else [])]
    return " ".join([f"{MODULES}.plain.PlainLoginModule required", *options]) + ";"


def bitnami(node):
    def variable(name, default=None):
        return node.environment.get("KAFKA_" + name, default)

    clients = list(zip(
        variable("CLIENT_USERS", "user").split(","), variable("CLIENT_PASSWORDS", "bitnami").split(","), strict=True))
    broker = variable("INTER_BROKER_USER", "user"), variable("INTER_BROKER_PASSWORD", "bitnami")
    controller = variable("CONTROLLER_USER", "controller_user"), variable("CONTROLLER_PASSWORD", "bitnami")
    mechanisms = (node["sasl.enabled.mechanisms"] or "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512").split(",")
    configs, scram = {}, []
    for name in node.ports:
        prefix = f"listener.name.{name.lower()}."
        if node.protocol(name).endswith("SSL"):
            configs["ssl.client.auth"] = variable("TLS_CLIENT_AUTH", "required")
            for part in "key", "keystore", "truststore":
                configs[f"ssl.{part}.password"] = variable("CERTIFICATE_PASSWORD")
            for part in "keystore", "truststore":
                configs[f"ssl.{part}.location"] = node.path(f"/opt/bitnami/kafka/config/certs/kafka.{part}.jks")
        if not node.protocol(name).startswith("SASL"):
            continue
        configs["sasl.enabled.mechanisms"] = ",".join(mechanisms)
        scram = [(mechanism, *user) for mechanism in mechanisms for user in clients]
        scram += [
            (node["sasl.mechanism.inter.broker.protocol"], *broker),
            (node["sasl.mechanism.controller.protocol"], *controller)]
        if name == node["controller.listener.names"]:
            mechanism = configs[prefix + "sasl.enabled.mechanisms"] = node["sasl.mechanism.controller.protocol"]
            configs[f"{prefix}{mechanism.lower()}.sasl.jaas.config"] = jaas(mechanism, controller, [])
            continue
        own = broker if name == (node["inter.broker.listener.name"] or "INTERNAL") else None
        for mechanism in mechanisms:
            configs[f"{prefix}{mechanism.lower()}.sasl.jaas.config"] = jaas(mechanism, own, clients)
    configs |= {config_key(name): value for name, value in node.environment.items() if name.startswith("KAFKA_CFG_")}
    options = [f"--add-scram={kind}=[name={user},password={key}]" for kind, user, key in scram if "SCRAM" in kind]
    return configs, [f"--cluster-id={variable('KRAFT_CLUSTER_ID', DEFAULT_CLUSTER_ID)}", *options]
