// swift-tools-version: 6.2
import PackageDescription

/// All targets use Swift 6 strict concurrency; `make verify` treats warnings as errors.
let shell: [SwiftSetting] = [.enableUpcomingFeature("ExistentialAny")]
/// Cores and codecs also enable strict memory safety: every unsafe use must be marked `unsafe`.
let core: [SwiftSetting] =
    shell + [
        .strictMemorySafety(), .enableExperimentalFeature("Lifetimes"),
    ]

let wire: [Target.Dependency] = ["KafkaWire", "KafkaRecords", "KafkaProtocol", "KafkaText"]
let heap: [Target.Dependency] = [
    .product(name: "HeapModule", package: "swift-collections")
]
let deque: [Target.Dependency] = [
    .product(name: "DequeModule", package: "swift-collections")
]
let histogram: [Target.Dependency] = [
    .product(name: "Histogram", package: "hdrhistogram-swift")
]
let hashing: [Target.Dependency] = [
    .product(name: "Crypto", package: "swift-crypto"),
    .product(name: "CryptoExtras", package: "swift-crypto"),
]
let cluster: [Target.Dependency] =
    wire + [
        "LogStorage", "KafkaConfig", "MetadataQuorum", "ClusterController", "Replication",
        "Coordinators",
    ]
let server: [Target.Dependency] =
    cluster + [
        "BrokerCore", "BrokerMetrics", "PosixFiles", "HTTPListening", "KafkaSecurity", "KafkaTLS",
        .product(name: "NIOSSL", package: "swift-nio-ssl"),
        .product(name: "NIOCore", package: "swift-nio"),
        .product(name: "NIOPosix", package: "swift-nio"),
        .product(name: "Logging", package: "swift-log"),
        .product(name: "NIOHTTP1", package: "swift-nio"),
        .product(name: "NIOTLS", package: "swift-nio"),
        .product(name: "X509", package: "swift-certificates"),
        .product(name: "SwiftASN1", package: "swift-asn1"),
        .product(name: "JWTKit", package: "jwt-kit"),
        .product(name: "Hummingbird", package: "hummingbird"),
        .product(name: "HummingbirdCore", package: "hummingbird"),
    ]
let listening: [Target.Dependency] = [
    "KafkaTLS",
    .product(name: "NIOSSL", package: "swift-nio-ssl"),
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOPosix", package: "swift-nio"),
    .product(name: "Logging", package: "swift-log"),
    .product(name: "Hummingbird", package: "hummingbird"),
    .product(name: "HummingbirdCore", package: "hummingbird"),
]
let client: [Target.Dependency] =
    wire + [
        "ClientCore", "KafkaSecurity", "KafkaTLS",
        .product(name: "CoreMetrics", package: "swift-metrics"),
        .product(name: "NIOCore", package: "swift-nio"),
        .product(name: "NIOPosix", package: "swift-nio"),
        .product(name: "NIOTLS", package: "swift-nio"),
        .product(name: "NIOSSL", package: "swift-nio-ssl"),
        .product(name: "Logging", package: "swift-log"),
        .product(name: "Tracing", package: "swift-distributed-tracing"),
        .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
    ]
let connect: [Target.Dependency] =
    wire + ["ConnectCore", "ConnectWorker", "ClientCore", "KafkaConfig", "KafkaSecurity"]
let connectShell: [Target.Dependency] =
    connect + [
        "MartletClient", "HTTPListening", "KafkaTLS", "RegistryRequests", "ProcessSignals",
        .product(name: "AsyncHTTPClient", package: "async-http-client"),
        .product(name: "NIOSSL", package: "swift-nio-ssl"),
        .product(name: "CoreMetrics", package: "swift-metrics"),
        .product(name: "NIOCore", package: "swift-nio"),
        .product(name: "NIOHTTP1", package: "swift-nio"),
        .product(name: "NIOPosix", package: "swift-nio"),
        .product(name: "Logging", package: "swift-log"),
        .product(name: "Hummingbird", package: "hummingbird"),
    ]
let postgres: [Target.Dependency] = [
    "PostgresWire", "ConnectCore", "ConnectWorker", "MartletConnect", "KafkaConfig",
    "KafkaSecurity", "KafkaText", "KafkaTLS",
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOPosix", package: "swift-nio"),
    .product(name: "NIOSSL", package: "swift-nio-ssl"),
    .product(name: "Logging", package: "swift-log"),
]
let connectorNetwork: [Target.Dependency] = [
    "KafkaTLS",
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOPosix", package: "swift-nio"),
    .product(name: "NIOSSL", package: "swift-nio-ssl"),
]
let connector: [Target.Dependency] = [
    "ConnectorNetwork", "MartletClient", "MartletConnect",
    .product(name: "NIOSSL", package: "swift-nio-ssl"),
]
let sink: [Target.Dependency] = [
    "MartletConnect", "KafkaRecords", "KafkaSecurity", "KafkaText",
    .product(name: "Logging", package: "swift-log"),
]
let http: [Target.Dependency] = [
    "MartletClient", "MartletConnect", "HTTPListening", "KafkaSecurity",
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "Hummingbird", package: "hummingbird"),
]
let console: [Target.Dependency] = [
    "ConnectCore", "ConnectWorker", "KafkaConfig", "MartletClient", "Rebalancing",
    "SharedFetching", "KafkaText", "KafkaWire",
    .product(name: "AsyncHTTPClient", package: "async-http-client"),
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOHTTP1", package: "swift-nio"),
    .product(name: "Logging", package: "swift-log"),
    .product(name: "Hummingbird", package: "hummingbird"),
]
let rest: [Target.Dependency] = [
    "ClientCore", "ConnectCore", "KafkaText", "KafkaProtocol", "KafkaRecords", "KafkaSecurity",
    "KafkaWire",
]
let gateway: [Target.Dependency] =
    rest + [
        "RESTCore", "MartletClient", "HTTPListening", "KafkaTLS", "MartletConsole",
        "RegistryService", "SchemaRegistry", "SchemaLanguages", "SharedFetching",
        .product(name: "NIOSSL", package: "swift-nio-ssl"),
        .product(name: "NIOCore", package: "swift-nio"),
        .product(name: "NIOPosix", package: "swift-nio"),
        .product(name: "Logging", package: "swift-log"),
        .product(name: "Hummingbird", package: "hummingbird"),
    ]
let sharing: [Target.Dependency] = [
    "KafkaWire", "MartletClient", .product(name: "Logging", package: "swift-log"),
]
let registry: [Target.Dependency] = [
    "SchemaRegistry", "SchemaLanguages", "KafkaText", "MartletClient",
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "Logging", package: "swift-log"),
    .product(name: "Hummingbird", package: "hummingbird"),
]
let streams: [Target.Dependency] = [
    "StreamsCore", "ClientCore", "KafkaSecurity", "KafkaText", "KafkaWire", "MartletClient",
    "HTTPListening", "RegistryRequests", "SchemaLanguages", "ProcessSignals",
    .product(name: "AsyncHTTPClient", package: "async-http-client"),
    .product(name: "CoreMetrics", package: "swift-metrics"),
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOHTTP1", package: "swift-nio"),
    .product(name: "NIOPosix", package: "swift-nio"),
    .product(name: "Logging", package: "swift-log"),
    .product(name: "Hummingbird", package: "hummingbird"),
]
let tools: [Target.Dependency] =
    server + ["MartletServer", .product(name: "Crypto", package: "swift-crypto")]

/// Returns a target at `Sources/<folder>/<name>`.
func target(
    _ folder: String, _ name: String, _ dependencies: [Target.Dependency],
    _ settings: [SwiftSetting]
) -> Target {
    .target(
        name: name, dependencies: dependencies, path: "Sources/\(folder)/\(name)",
        swiftSettings: settings)
}

/// Returns the test target at `Tests/<name>Tests`, whose tests read their data directories by path.
func tests(
    _ name: String, _ dependencies: [Target.Dependency], data: [String] = []
) -> Target {
    .testTarget(
        name: "\(name)Tests", dependencies: dependencies, path: "Tests/\(name)Tests",
        exclude: data,
        swiftSettings: shell + [.enableExperimentalFeature("Lifetimes")])
}

/// Returns an example program for a library, at `Examples/<folder>`.
func example(
    _ name: String, _ folder: String, _ dependencies: [Target.Dependency] = ["MartletClient"]
) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies, path: "Examples/\(folder)",
        swiftSettings: shell)
}

let package = Package(
    name: "martlet",
    products: [
        .executable(name: "martlet", targets: ["martlet"]),
        .library(name: "MartletServer", targets: ["MartletServer"]),
        .library(name: "ClientCore", targets: ["ClientCore"]),
        .library(name: "MartletClient", targets: ["MartletClient"]),
        .library(name: "MartletTesting", targets: ["MartletTesting"]),
        .library(name: "MartletConnect", targets: ["MartletConnect"]),
        .library(name: "MartletStreams", targets: ["MartletStreams"]),
        // Requires liblmdb-dev; MartletStreams alone does not.
        .library(name: "DiskStates", targets: ["DiskStates"]),
        // The library that `scripts/fuzz` links with libFuzzer.
        .library(name: "FuzzTargets", type: .static, targets: ["FuzzTargets"]),
    ],
    dependencies: [
        .package(url: "https://github.com/swift-server/async-http-client.git", from: "1.37.0"),
        .package(url: "https://github.com/apple/swift-nio.git", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-ssl.git", from: "2.37.6"),
        .package(url: "https://github.com/apple/swift-certificates.git", from: "1.21.1"),
        .package(url: "https://github.com/apple/swift-asn1.git", from: "1.7.4"),
        .package(url: "https://github.com/apple/swift-crypto.git", from: "4.5.2"),
        .package(url: "https://github.com/vapor/jwt-kit.git", from: "5.7.1"),
        .package(url: "https://github.com/apple/swift-log.git", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics.git", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-collections.git", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing.git", from: "1.7.3"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift.git", from: "0.2.0"),
        .package(
            url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.28.1",
            traits: []),
        .package(
            url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
    ],
    targets: [
        .target(
            name: "CCompression", path: "Sources/Wire/CCompression",
            linkerSettings: [
                .linkedLibrary("z"), .linkedLibrary("lz4"), .linkedLibrary("zstd"),
                .linkedLibrary("snappy"),
            ]),
        target("Wire", "KafkaWire", [], core),
        target("Wire", "KafkaRecords", ["KafkaWire", "CCompression"], core),
        target("Wire", "KafkaProtocol", ["KafkaWire"], core),
        target("Wire", "KafkaText", [], core),
        target("Storage", "LogStorage", wire, core),
        .target(name: "CFileCalls", path: "Sources/Storage/CFileCalls"),
        target("Storage", "PosixFiles", ["LogStorage", "CFileCalls"], shell),
        target("Security", "KafkaSecurity", hashing + ["KafkaText"], core),
        target(
            "Security", "KafkaTLS",
            [
                "KafkaText", .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "CryptoExtras", package: "swift-crypto"),
                .product(name: "SwiftASN1", package: "swift-asn1"),
            ], shell),
        target("Cluster", "KafkaConfig", ["KafkaText"], core),
        target(
            "Cluster", "ClusterController", wire + ["KafkaConfig", "KafkaSecurity"], core),
        target("Cluster", "Replication", wire + ["LogStorage"], core),
        target("Cluster", "MetadataQuorum", wire + ["LogStorage"], core),
        target("Cluster", "Coordinators", wire + ["KafkaConfig"] + heap, core),
        target("Broker", "BrokerMetrics", histogram + ["KafkaWire"], core),
        target(
            "Broker", "BrokerCore",
            cluster + heap + deque + ["BrokerMetrics", "KafkaConnection", "KafkaSecurity"], core),
        target("Broker", "HTTPListening", listening, shell),
        target("Broker", "ProcessSignals", [], shell),
        .target(name: "CThreadCalls", path: "Sources/Broker/CThreadCalls"),
        .target(name: "CProcessCalls", path: "Sources/Broker/CProcessCalls"),
        target("Broker", "MartletServer", server + ["CThreadCalls"], shell),
        target(
            "Simulation", "ClusterSimulator",
            cluster + ["BrokerCore", "ClientCore", "StreamsCore"] + heap, core),
        target("Simulation", "HistoryChecker", [], core),
        target(
            "Simulation", "FuzzTargets",
            cluster + [
                "BrokerCore", "BrokerMetrics", "ClientCore", "KafkaSecurity", "ConnectCore",
                "RESTCore", "SchemaLanguages", "AMQPWire",
            ],
            core),
        target("Client", "KafkaConnection", ["KafkaProtocol", "KafkaSecurity", "KafkaWire"], core),
        target("Client", "ClientCore", wire + ["KafkaConnection", "KafkaSecurity"], core),
        target("Client", "MartletClient", client, shell),
        target("Client", "MartletTesting", server + ["MartletServer"], shell),
        target(
            "Streams", "StreamsCore", wire + ["ClientCore", "KafkaSecurity"] + heap,
            core + [.enableExperimentalFeature("BuiltinModule")]),
        target("Streams", "MartletStreams", streams, shell),
        .systemLibrary(
            name: "CLMDB", path: "Sources/Streams/CLMDB", providers: [.apt(["liblmdb-dev"])]),
        target("Streams", "DiskStates", ["CLMDB", "StreamsCore"], shell),
        target(
            "Connect", "ConnectCore",
            [
                "KafkaRecords", "KafkaConfig", "KafkaSecurity", "KafkaText", "KafkaWire",
                "SchemaLanguages",
            ],
            core),
        target(
            "Connect", "ConnectWorker",
            wire + ["ConnectCore", "ClientCore", "KafkaConfig", "KafkaSecurity"], core),
        target("Connect", "MartletConnect", connectShell, shell),
        target("Connectors", "PostgresWire", hashing + ["KafkaSecurity"], core),
        target("Connectors", "PostgresConnector", postgres, shell),
        target("Connectors", "ConnectorNetwork", connectorNetwork, shell),
        target("Connectors", "AMQPWire", [], core),
        target("Connectors", "JMSConnector", connector + ["AMQPWire"], shell),
        target("Connectors", "MQTTConnector", connector, shell),
        target("Connectors", "ElasticsearchConnector", sink, shell),
        target(
            "Connectors", "S3Connector",
            sink + [.product(name: "Crypto", package: "swift-crypto")], shell),
        target("Connectors", "HTTPConnector", http, shell),
        target("Gateway", "SchemaLanguages", ["KafkaText", "KafkaSecurity", "KafkaWire"], core),
        target(
            "Gateway", "SchemaRegistry", hashing + ["SchemaLanguages", "KafkaText"], core),
        .target(name: "CConsolePage", path: "Sources/Gateway/CConsolePage", exclude: ["Page"]),
        target("Gateway", "MartletConsole", console + ["CConsolePage"], shell),
        target("Gateway", "SharedFetching", sharing, shell),
        target("Gateway", "RESTCore", rest, core),
        target("Gateway", "MartletGateway", gateway, shell),
        target("Gateway", "RegistryService", registry, shell),
        target("Gateway", "RegistryRequests", ["KafkaSecurity", "KafkaText"], shell),
        target("Tools", "Rebalancing", ["KafkaWire", "MartletClient"], shell),
        .executableTarget(
            name: "protocolgen", path: "Sources/Tools/protocolgen", swiftSettings: shell),
        .executableTarget(
            name: "imagescale",
            dependencies: ["ClusterController", "MetadataQuorum", "KafkaProtocol", "KafkaWire"],
            path: "Sources/Tools/imagescale", swiftSettings: shell),
        .executableTarget(
            name: "simulate", dependencies: ["ClusterSimulator", "KafkaWire"],
            path: "Sources/Tools/simulate",
            swiftSettings: shell),
        .executableTarget(
            name: "martlet",
            dependencies: tools + [
                "ClientCore", "MartletClient", "HistoryChecker", "MartletConnect",
                "MartletGateway", "RESTCore", "PostgresConnector", "JMSConnector",
                "MQTTConnector", "ElasticsearchConnector", "S3Connector", "HTTPConnector",
                "Rebalancing", "ProcessSignals", "ConnectWorker", "CProcessCalls", "CThreadCalls",
            ],
            path: "Sources/Tools/martlet",
            swiftSettings: shell),
        example("exactly-once-copy", "ExactlyOnceCopy"),
        example("client-load", "ClientLoad"),
        example("newcomer", "Newcomer"),
        example("record-pipe", "RecordPipe"),
        example("word-count", "WordCount", ["MartletStreams"]),
        example("shop-visits", "ShopVisits", ["MartletStreams"]),
        example("fraud-alerts", "FraudAlerts", ["MartletStreams"]),
        example("sensor-averages", "SensorAverages", ["MartletStreams"]),
        example(
            "streams-load", "StreamsLoad",
            ["StreamsCore", "MartletStreams", "DiskStates", "ClientCore", "KafkaWire"]),
        example("machine-load", "MachineLoad", ["MartletConnect"]),
        tests("KafkaWire", ["KafkaWire"]),
        tests("KafkaRecords", ["KafkaWire", "KafkaRecords"]),
        tests("KafkaProtocol", wire, data: ["Golden"]),
        tests("KafkaText", ["KafkaText"]),
        tests("LogStorage", wire + ["LogStorage", "PosixFiles"]),
        tests("KafkaSecurity", ["KafkaSecurity"]),
        tests("KafkaTLS", ["KafkaTLS"], data: ["Golden"]),
        tests("KafkaConfig", ["KafkaText", "KafkaConfig"]),
        tests(
            "ClusterController", wire + ["KafkaConfig", "KafkaSecurity", "ClusterController"]),
        tests("MetadataQuorum", wire + ["LogStorage", "PosixFiles", "MetadataQuorum"]),
        tests("Replication", wire + ["LogStorage", "Replication"]),
        tests(
            "Coordinators", wire + ["KafkaConfig", "Coordinators"], data: ["Transcripts", "Golden"]),
        tests("BrokerMetrics", ["BrokerMetrics", "KafkaWire"]),
        tests(
            "BrokerCore",
            cluster + [
                "BrokerCore", "BrokerMetrics", "ClientCore", "KafkaConnection", "KafkaSecurity",
            ],
            data: ["Cluster/Golden"]),
        tests("ProcessSignals", ["ProcessSignals"]),
        tests("MartletServer", server + ["MartletServer"], data: ["Golden"]),
        tests(
            "KafkaConnection", ["KafkaConnection", "KafkaProtocol", "KafkaSecurity", "KafkaWire"]),
        tests("ClientCore", wire + ["ClientCore", "KafkaSecurity"]),
        tests(
            "MartletClient",
            client + [
                "MartletTesting", "MartletClient",
                .product(name: "MetricsTestKit", package: "swift-metrics"),
                .product(name: "InMemoryTracing", package: "swift-distributed-tracing"),
            ]),
        tests("MartletTesting", ["MartletTesting", "MartletClient"]),
        tests(
            "martlet",
            tools + ["martlet", "ClientCore", "MartletClient", "MartletStreams", "Rebalancing"]),
        tests("ClusterSimulator", ["ClusterSimulator", "KafkaWire"], data: ["Transcripts"]),
        tests("HistoryChecker", ["HistoryChecker"]),
        tests(
            "FuzzTargets",
            wire + ["MetadataQuorum", "BrokerMetrics", "AMQPWire", "FuzzTargets"],
            data: ["Corpus"]),
        tests("StreamsCore", ["StreamsCore", "ClientCore", "KafkaWire"]),
        tests(
            "MartletStreams",
            [
                "MartletStreams", "DiskStates", "HTTPListening", "MartletClient", "MartletTesting",
                "RegistryService", .product(name: "Logging", package: "swift-log"),
                .product(name: "MetricsTestKit", package: "swift-metrics"),
            ], data: ["Golden"]),
        tests("DiskStates", ["DiskStates", "StreamsCore", "ClientCore", "KafkaWire"]),
        tests(
            "ConnectCore", ["ConnectCore", "KafkaRecords", "KafkaConfig"], data: ["Golden"]),
        tests("ConnectWorker", connect, data: ["Golden"]),
        tests("PostgresWire", ["PostgresWire", "KafkaSecurity"]),
        tests("PostgresConnector", postgres + ["PostgresConnector"]),
        tests("MartletConnect", connectShell + ["MartletConnect", "MartletTesting"]),
        tests("AMQPWire", ["AMQPWire"]),
        tests("JMSConnector", connector + ["AMQPWire", "JMSConnector"]),
        tests("MQTTConnector", connector + ["MQTTConnector"]),
        tests("ElasticsearchConnector", sink + ["ElasticsearchConnector"]),
        tests("S3Connector", sink + ["S3Connector"]),
        tests("HTTPConnector", http + ["HTTPConnector"]),
        tests("SchemaLanguages", ["SchemaLanguages", "KafkaText"]),
        tests("SchemaRegistry", ["SchemaRegistry", "KafkaText"]),
        tests("MartletConsole", console + ["MartletConsole", "MartletTesting", "HTTPListening"]),
        tests("SharedFetching", sharing + ["SharedFetching", "MartletTesting"]),
        tests("RESTCore", rest + ["RESTCore"]),
        tests("MartletGateway", gateway + ["MartletGateway", "MartletTesting"]),
        tests(
            "RegistryService", registry + ["RegistryService", "HTTPListening", "MartletTesting"]),
        tests("protocolgen", ["protocolgen"]),
        tests("Layering", []),
    ]
)

// `make test-swift TARGET=LogStorage,Replication` declares only the test targets of those modules,
// because SwiftPM builds and links all declared ones together.
if let selection = Context.environment["MARTLET_TEST_TARGETS"], !selection.isEmpty {
    let selected = selection.split(separator: ",").map { "\($0)Tests" }
    package.targets.removeAll { $0.isTest && !selected.contains($0.name) }
}
