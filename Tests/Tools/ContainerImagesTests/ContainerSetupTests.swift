import Foundation
import KafkaText
import TestSupport
import Testing
import ToolSupport
import ToolTestSupport

@testable import ContainerImages

/// The expected values follow the scripts of the images `apache/kafka` 4.4 and `bitnami/kafka` 4.3.
struct ContainerSetupTests {
    private let root: TemporaryDirectory
    private let imageFile: [PropertiesFile.Entry]

    init() throws {
        root = try TemporaryDirectory()
        let project = Repository.root
        imageFile = try TextFile.properties(project.path + "/packaging/image/server.properties")
    }

    private func mount(_ path: String, _ text: String = "") throws {
        let file = URL(fileURLWithPath: root.path + path)
        try FileManager.default.createDirectory(
            at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(text.utf8).write(to: file)
    }

    private func setup(_ environment: [String: String]) throws(Failure) -> ContainerSetup {
        try ContainerSetup(file: imageFile, environment: environment, root: root.path)
    }

    private func configs(_ environment: [String: String]) throws(Failure) -> [String: String] {
        try setup(environment).entries.valuesByKey
    }

    @Test func imageFileIsUsedWithoutVariables() throws {
        #expect(imageFile.valuesByKey == ContainerSetup.imageDefaults)
        var expected = ContainerSetup.imageDefaults
        expected["log.dirs"] = root.path + "/var/lib/martlet/data"
        #expect(try configs(["KAFKA_HEAP_OPTS": "-Xmx1G", "KAFKA_OPTS": "-Da=b"]) == expected)
    }

    @Test(arguments: [
        ("KAFKA_LOG_RETENTION_HOURS", "log.retention.hours"),
        ("KAFKA_CFG_LOG_RETENTION_HOURS", "log.retention.hours"),
        ("KAFKA_ABC_DEF___XYZ__UVW", "abc.def-xyz_uvw"),
        (
            "KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH",
            "listener.name.sasl_ssl.ssl.client.auth"
        ),
    ])
    func mapsVariableNamesToKeys(variable: String, key: String) throws {
        let configs = try configs([variable: "x"])
        #expect(configs[key] == "x")
        #expect(configs["process.roles"] == "broker,controller")
    }

    @Test func valuesFollowTheRulesOfPropertiesFiles() throws {
        let configs = try configs([
            "KAFKA_SASL_JAAS_CONFIG": "Module required \\\n  user_a=\"b\";\n"
        ])
        #expect(configs["sasl.jaas.config"] == "Module required user_a=\"b\";")
    }

    @Test func singleNodeDefaultsDoNotLeakIntoACluster() throws {
        let configs = try configs([
            "KAFKA_PROCESS_ROLES": "broker", "KAFKA_NODE_ID": "4", "KAFKA_LOG_DIR": "/data",
            "KAFKA_ADVERTISED_LISTENERS": "A://kafka-4:19092,B://[::1]:9092",
        ])
        #expect(
            configs == [
                "process.roles": "broker", "node.id": "4", "log.dir": "/data",
                "advertised.listeners": "A://kafka-4:19092,B://[::1]:9092",
                "listeners": "A://0.0.0.0:19092,B://0.0.0.0:9092",
            ])
    }

    @Test(arguments: [("KAFKA_", "KAFKA_CFG_"), ("KAFKA_CFG_", "KAFKA_")])
    func spellingOfTheRolesDecides(own: String, other: String) throws {
        let setup = try setup([
            own + "PROCESS_ROLES": "broker", own + "NUM_PARTITIONS": "1",
            other + "NUM_PARTITIONS": "3", other + "LOG_RETENTION_HOURS": "2",
        ])
        let configs = setup.entries.valuesByKey
        #expect([configs["num.partitions"], configs["log.retention.hours"]] == ["1", "2"])
        let warnings = setup.warnings.joined(separator: "\n")
        #expect(warnings.contains("It sets log.retention.hours here"))
        #expect(warnings.contains("no effect, because \(own)NUM_PARTITIONS is set"))
    }

    @Test func leftoverVariableDoesNotAddBitnamisDefaultUser() throws {
        var environment = [
            "KAFKA_PROCESS_ROLES": "broker", "KAFKA_LISTENERS": "SASL_PLAINTEXT://:1",
            "KAFKA_CFG_NUM_PARTITIONS": "3",
        ]
        let key = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
        #expect(try configs(environment)[key] == nil)
        environment["KAFKA_CLIENT_PASSWORDS"] = "a"
        #expect(try configs(environment)[key]?.hasSuffix(#"user_user="a";"#) == true)
    }

    @Test func listenerListsMayEndWithAComma() throws {
        try mount(ApacheImage.mountedConfig, "controller.listener.names=C, ")
        let configs = try configs(["KAFKA_ADVERTISED_LISTENERS": "A://a:1,B://a:2,"])
        let keys = ["controller.listener.names", "advertised.listeners", "listeners"]
        #expect(
            keys.map { configs[$0] } == ["C", "A://a:1,B://a:2", "A://0.0.0.0:1,B://0.0.0.0:2"])
    }

    @Test func anEditedConfigFileIsKept() throws {
        let file = imageFile + [.init(key: "super.users", value: "User:ann")]
        let setup = try ContainerSetup(
            file: file, environment: ["KAFKA_PROCESS_ROLES": "broker"], root: root.path)
        #expect(setup.entries.valuesByKey["super.users"] == "User:ann")
        #expect(setup.entries.valuesByKey["process.roles"] == "broker")
    }

    @Test func twoConfigFilesAreRejected() throws {
        try mount(ApacheImage.mountedConfig, "super.users=User:ann")
        let file = imageFile + [.init(key: "num.partitions", value: "3")]
        let failure = #expect(throws: Failure.self) {
            try ContainerSetup(file: file, environment: [:], root: root.path)
        }
        #expect(failure?.message.contains(ApacheImage.mountedConfig) == true)
    }

    @Test func variablesOverrideApachesMountedFile() throws {
        try mount(ApacheImage.mountedConfig, "node.id=3\nsuper.users=User:ann\nlog.dirs=/data")
        #expect(
            try configs(["KAFKA_NODE_ID": "5"])
                == ["node.id": "5", "super.users": "User:ann", "log.dirs": "/data"])
    }

    @Test(arguments: BitnamiImage.mountedConfigs)
    func bitnamisMountedFileOverridesVariablesWithAWarning(path: String) throws {
        try mount(path, "node.id=3\nlog.dirs=/data")
        let setup = try setup(["KAFKA_CFG_NODE_ID": "5"])
        #expect(setup.entries.valuesByKey == ["node.id": "3", "log.dirs": "/data"])
        #expect(setup.warnings.first?.hasSuffix("no effect: KAFKA_CFG_NODE_ID") == true)
    }

    @Test(arguments: ["/bitnami/kafka/data", "/var/lib/kafka/data", "/tmp/kraft-combined-logs"])
    func existingDataOfAnotherImageIsOpened(directory: String) throws {
        try mount(directory + "/meta.properties")
        #expect(try configs([:])["log.dirs"] == root.path + directory)
        try mount("/var/lib/martlet/data/meta.properties")
        #expect(try configs([:])["log.dirs"] == root.path + "/var/lib/martlet/data")
    }

    @Test func apachesSecretsBecomeTLSConfigs() throws {
        try mount("/etc/kafka/secrets/password", "sesame\n")
        let configs = try configs([
            "KAFKA_ADVERTISED_LISTENERS": "SSL://a:1", "KAFKA_SSL_KEYSTORE_PASSWORD": "other",
            "KAFKA_SSL_KEYSTORE_FILENAME": "k.jks", "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password",
        ])
        #expect(configs["ssl.keystore.location"] == root.path + "/etc/kafka/secrets/k.jks")
        #expect(configs["ssl.keystore.password"] == "sesame")
        #expect(configs["ssl.keystore.filename"] == nil)
    }

    @Test func secretsThatApachesScriptsSkipAreOnlyFallbacks() throws {
        try mount("/etc/kafka/secrets/password", "sesame")
        let configs = try configs([
            "KAFKA_ADVERTISED_LISTENERS": "SECURE://a:1", "KAFKA_SSL_KEYSTORE_PASSWORD": "other",
            "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password", "KAFKA_SSL_KEY_CREDENTIALS": "password",
            "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "missing",
        ])
        #expect(configs["ssl.keystore.password"] == "other")
        #expect(configs["ssl.key.password"] == "sesame")
        #expect(configs["ssl.truststore.password"] == nil)
    }

    @Test(arguments: [
        ("/bitnami", "/bitnami/kafka/data"), ("/bitnami/kafka", "/bitnami/kafka/data"),
        ("/var/lib/kafka", "/var/lib/kafka/data"), ("/var/lib/kafka/data", "/var/lib/kafka/data"),
        ("/tmp/kafka-logs", "/tmp/kafka-logs"), ("/bitnami/kafka/config", "/var/lib/martlet/data"),
    ])
    func newNodeUsesTheMountedVolume(mountPoint: String, directory: String) throws {
        try mount("/bitnami/kafka/unrelated")
        try mount("/proc/self/mountinfo", "1 0 8:1 / / rw\n2 1 8:1 /volume \(mountPoint) rw\n")
        #expect(try configs([:])["log.dirs"] == root.path + directory)
    }

    @Test func bitnamiHasSingleNodeReplicationFactors() throws {
        let configs = try configs([
            "KAFKA_CFG_PROCESS_ROLES": "broker", "KAFKA_CFG_TRANSACTION_STATE_LOG_MIN_ISR": "2",
        ])
        #expect(configs["offsets.topic.replication.factor"] == "1")
        #expect(configs["transaction.state.log.min.isr"] == "2")
    }

    @Test func bitnamisDefaultPasswordIsReported() throws {
        var environment = ["KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://:1"]
        #expect(try setup(environment).warnings.first?.contains("KAFKA_CLIENT_PASSWORDS") == true)
        environment["KAFKA_CLIENT_PASSWORDS"] = "secret"
        #expect(try setup(environment).warnings == [])
    }

    @Test func bitnamisClientFilesHoldTheFirstUser() throws {
        try mount("/opt/bitnami/kafka/config/producer.properties", "client.id=mounted")
        let setup = try setup([
            "KAFKA_CFG_LISTENERS": "CLIENT://:1", "KAFKA_CLIENT_USERS": "ann,bob",
            "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "CLIENT:SASL_PLAINTEXT",
            "KAFKA_CLIENT_PASSWORDS": "a,b",
        ])
        #expect(try setup.writeClientFiles() == [])
        let files = try BitnamiImage.clientFiles.map {
            try TextFile.properties(root.path + $0).valuesByKey
        }
        #expect(files[0] == ["client.id": "mounted"])
        #expect(files[1]["sasl.mechanism"] == "SCRAM-SHA-512")
        #expect(files[1]["sasl.jaas.config"]?.hasSuffix(#"username="ann" password="a";"#) == true)
    }

    @Test func bitnamiRequiresClientCertificatesByDefault() throws {
        try mount("/opt/bitnami/kafka/config/certs/kafka.keystore.jks")
        try mount("/opt/bitnami/kafka/config/certs/kafka.truststore.jks")
        try mount("/run/password", "sesame\n")
        let configs = try configs([
            "KAFKA_CFG_LISTENERS": "A://:1,B://:2", "KAFKA_TLS_B_CLIENT_AUTH": "none",
            "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "A:SSL,B:SSL",
            "KAFKA_CERTIFICATE_PASSWORD_FILE": root.path + "/run/password",
        ])
        #expect(configs["ssl.client.auth"] == "required")
        #expect(configs["listener.name.b.ssl.client.auth"] == "none")
        #expect(configs["ssl.truststore.password"] == "sesame")
        #expect(configs["ssl.keystore.location"]?.hasSuffix("certs/kafka.keystore.jks") == true)
    }

    @Test func bitnamiKeepsClientsOffTheControllerListener() throws {
        let configs = try configs([
            "KAFKA_CFG_LISTENERS": "INTERNAL://:1,CONTROLLER://:2",
            "KAFKA_CFG_INTER_BROKER_LISTENER_NAME": "INTERNAL",
            "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP":
                "INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL": "PLAIN",
            "KAFKA_CONTROLLER_PASSWORD": "c", "KAFKA_INTER_BROKER_PASSWORD": "i",
            "KAFKA_CLIENT_USERS": "ann", "KAFKA_CLIENT_PASSWORDS": "a",
        ])
        let module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
        #expect(
            configs["listener.name.controller.plain.sasl.jaas.config"]
                == module + #" username="controller_user" password="c" user_controller_user="c";"#)
        #expect(
            configs["listener.name.internal.plain.sasl.jaas.config"]
                == module + #" username="user" password="i" user_ann="a" user_user="i";"#)
        #expect(configs["client.passwords"] == nil)
    }

    @Test(arguments: [
        (["KAFKA_NODE_ID": "1", "KAFKA_CFG_NODE_ID": "2"], "KAFKA_CFG_NODE_ID and KAFKA_NODE_ID"),
        (["KAFKA_ZOOKEEPER_CONNECT": "zk:2181"], "zookeeper.connect"),
        (["KAFKA_CFG_NODE_ID": "1", "KAFKA_EXTRA_FLAGS": "--override a=b"], "KAFKA_EXTRA_FLAGS"),
        (
            ["KAFKA_SSL_KEY_CREDENTIALS": "missing", "KAFKA_ADVERTISED_LISTENERS": "SSL://a:1"],
            "KAFKA_SSL_KEY_CREDENTIALS"
        ),
        (["KAFKA_CFG_LISTENERS": "SSL://:9092"], "kafka.truststore.jks"),
        (["KAFKA_BROKER_RACK": "\\u12"], "KAFKA_BROKER_RACK"),
    ])
    func errorsNameTheInvalidVariable(environment: [String: String], name: String) {
        let failure = #expect(throws: Failure.self) { try setup(environment) }
        #expect(failure?.description.contains(name) == true)
    }
}
