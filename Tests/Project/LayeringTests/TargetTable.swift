/// What each target may import (docs/ARCHITECTURE.md has the same table in words).
struct TargetRule {
    /// A core is a state machine: no Foundation, NIO, Dispatch or Glibc, no `async`, clock or lock.
    let isCore: Bool
    let mayImport: Set<String>

    static func core(_ modules: Set<String>) -> TargetRule {
        TargetRule(isCore: true, mayImport: modules)
    }

    /// A shell performs I/O, so it may use Foundation, Dispatch and the C library.
    static func shell(_ modules: Set<String>) -> TargetRule {
        let system: Set<String> = [
            "Foundation", "Dispatch", "Glibc", "Musl", "Darwin", "Synchronization",
        ]
        return TargetRule(isCore: false, mayImport: modules.union(system))
    }

    private static let wire: Set<String> = [
        "KafkaWire", "KafkaRecords", "KafkaProtocol", "KafkaText",
    ]
    private static let cluster = wire.union([
        "LogStorage", "KafkaConfig", "MetadataQuorum", "ClusterController", "Replication",
        "Coordinators",
    ])
    private static let server = cluster.union([
        "BrokerCore", "BrokerMetrics", "PosixFiles", "KafkaSecurity", "KafkaTLS", "NIOSSL",
        "NIOCore", "NIOPosix", "NIOConcurrencyHelpers", "NIOHTTP1", "NIOTLS", "Logging",
        "Hummingbird", "HummingbirdCore", "X509", "SwiftASN1", "JWTKit",
    ])

    private static let listening: Set<String> = [
        "KafkaTLS", "NIOCore", "NIOPosix", "NIOSSL", "Logging", "Hummingbird", "HummingbirdCore",
    ]
    private static let connect = wire.union([
        "ConnectCore", "ClientCore", "KafkaConfig", "KafkaSecurity",
    ])

    private static let connector: Set<String> = [
        "ConnectorNetwork", "MartletClient", "MartletConnect", "NIOSSL",
    ]
    private static let sink: Set<String> = [
        "MartletConnect", "KafkaRecords", "KafkaSecurity", "KafkaText", "Logging",
    ]

    private static let rest: Set<String> = [
        "ClientCore", "ConnectCore", "KafkaText", "KafkaProtocol", "KafkaRecords", "KafkaSecurity",
        "KafkaWire",
    ]

    static let all: [String: TargetRule] = [
        "KafkaWire": core([]),
        "KafkaRecords": core(["KafkaWire", "CCompression"]),
        "KafkaProtocol": core(["KafkaWire"]),
        "KafkaText": core([]),
        "LogStorage": core(wire),
        "PosixFiles": shell(["LogStorage", "CFileCalls"]),
        "KafkaSecurity": core(["Crypto", "CryptoExtras", "KafkaText"]),
        "KafkaTLS": shell([
            "KafkaText", "NIOCore", "NIOSSL", "Crypto", "CryptoExtras", "SwiftASN1",
        ]),
        "KafkaConfig": core(["KafkaText"]),
        "ClusterController": core(wire.union(["KafkaConfig", "KafkaSecurity"])),
        "Replication": core(wire.union(["LogStorage"])),
        "MetadataQuorum": core(wire.union(["LogStorage"])),
        "Coordinators": core(wire.union(["KafkaConfig", "HeapModule"])),
        "BrokerMetrics": core(["KafkaWire", "Histogram"]),
        "BrokerCore": core(
            cluster.union([
                "HeapModule", "DequeModule", "BrokerMetrics", "KafkaConnection", "KafkaSecurity",
            ])),
        "HTTPListening": shell(listening),
        "ProcessSignals": shell([]),
        "MartletServer": shell(server.union(["HTTPListening", "CThreadCalls"])),
        "ClusterSimulator": core(
            cluster.union(["BrokerCore", "ClientCore", "HeapModule", "StreamsCore"])),
        "HistoryChecker": core([]),
        "FuzzTargets": core(
            cluster.union([
                "BrokerCore", "BrokerMetrics", "ClientCore", "KafkaSecurity", "ConnectCore",
                "RESTCore", "SchemaLanguages", "AMQPWire",
            ])),
        "KafkaConnection": core(["KafkaProtocol", "KafkaSecurity", "KafkaWire"]),
        "ClientCore": core(wire.union(["KafkaConnection", "KafkaSecurity"])),
        "MartletClient": shell(
            wire.union([
                "ClientCore", "KafkaSecurity", "KafkaTLS", "NIOCore", "NIOPosix", "NIOTLS",
                "NIOSSL", "Logging", "CoreMetrics", "Tracing", "ServiceLifecycle",
            ])),
        "MartletTesting": shell(
            ["BrokerCore", "MartletServer", "KafkaWire", "Logging", "Testing"]),
        "StreamsCore": core(wire.union(["ClientCore", "KafkaSecurity", "HeapModule", "Builtin"])),
        "MartletStreams": shell([
            "StreamsCore", "ClientCore", "KafkaSecurity", "KafkaText", "KafkaWire", "MartletClient",
            "HTTPListening", "RegistryRequests", "SchemaLanguages", "AsyncHTTPClient",
            "CoreMetrics", "NIOCore", "NIOHTTP1", "NIOPosix", "Logging", "Hummingbird",
            "ProcessSignals",
        ]),
        "DiskStates": shell(["CLMDB", "StreamsCore"]),
        "ConnectCore": core([
            "KafkaRecords", "KafkaConfig", "KafkaSecurity", "KafkaText", "KafkaWire",
            "SchemaLanguages",
        ]),
        "ConnectWorker": core(connect),
        "MartletConnect": shell(
            connect.union([
                "ConnectWorker", "MartletClient", "HTTPListening", "KafkaTLS", "AsyncHTTPClient",
                "RegistryRequests", "ProcessSignals", "NIOSSL", "NIOCore", "NIOHTTP1",
                "NIOPosix", "CoreMetrics", "Logging", "Hummingbird",
            ])),
        "PostgresWire": core(["KafkaSecurity", "Crypto"]),
        "PostgresConnector": shell([
            "PostgresWire", "ConnectCore", "ConnectWorker", "MartletConnect", "KafkaConfig",
            "KafkaSecurity", "KafkaText", "KafkaTLS", "NIOCore", "NIOPosix", "NIOSSL", "Logging",
        ]),
        "ConnectorNetwork": shell(["KafkaTLS", "NIOCore", "NIOPosix", "NIOSSL"]),
        "AMQPWire": core([]),
        "JMSConnector": shell(connector.union(["AMQPWire"])),
        "MQTTConnector": shell(connector),
        "ElasticsearchConnector": shell(sink),
        "S3Connector": shell(sink.union(["Crypto"])),
        "HTTPConnector": shell([
            "MartletClient", "MartletConnect", "HTTPListening", "KafkaSecurity", "NIOCore",
            "Hummingbird",
        ]),
        "SchemaLanguages": core(["KafkaText", "KafkaSecurity", "KafkaWire"]),
        "SchemaRegistry": core(["SchemaLanguages", "KafkaText", "Crypto"]),
        "MartletConsole": shell([
            "ConnectCore", "ConnectWorker", "KafkaConfig", "MartletClient", "NIOCore", "NIOHTTP1",
            "AsyncHTTPClient", "Logging", "Hummingbird", "Rebalancing", "SharedFetching",
            "CConsolePage", "KafkaText", "KafkaWire",
        ]),
        "SharedFetching": shell(["KafkaWire", "MartletClient", "Logging"]),
        "RESTCore": core(rest),
        "MartletGateway": shell(
            rest.union([
                "RESTCore", "MartletClient", "HTTPListening", "KafkaTLS", "NIOSSL", "NIOCore",
                "MartletConsole", "RegistryService", "SchemaRegistry", "SchemaLanguages",
                "SharedFetching", "Logging", "Hummingbird", "NIOPosix",
            ])),
        "RegistryService": shell([
            "SchemaRegistry", "SchemaLanguages", "KafkaText", "MartletClient", "NIOCore", "Logging",
            "Hummingbird",
        ]),
        "RegistryRequests": shell(["KafkaSecurity", "KafkaText"]),
        "Rebalancing": shell(["KafkaWire", "MartletClient"]),
        "protocolgen": shell([]),
        "imagescale": shell(
            ["ClusterController", "MetadataQuorum", "KafkaProtocol", "KafkaWire"]),
        "simulate": shell(["ClusterSimulator", "KafkaWire"]),
        "martlet": shell(
            server.union([
                "MartletServer", "ClientCore", "MartletClient", "HistoryChecker",
                "KafkaSecurity", "MartletConnect", "MartletGateway", "RESTCore", "Crypto",
                "PostgresConnector", "JMSConnector", "MQTTConnector", "ElasticsearchConnector",
                "S3Connector", "HTTPConnector", "Rebalancing", "ProcessSignals", "ConnectWorker",
                "HTTPListening", "CProcessCalls", "CThreadCalls",
            ])),
    ]
}
