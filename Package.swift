// swift-tools-version: 6.2
import PackageDescription

// Each target lists exactly the modules that it imports. A folder of Sources imports only the
// folders before it (docs/ARCHITECTURE.md). LayeringTests checks both rules.

let swiftTargets: [Target] = [
    core("Base/KafkaText", []),
    core("Base/KafkaWire", ["KafkaText"]),
    shell("Base/MartletSignals", []),
    core("Wire/KafkaConfig", ["KafkaText"]),
    core("Wire/KafkaProtocol", ["KafkaWire"]),
    core("Wire/KafkaRecords", ["CMartletCodecs", "KafkaWire"]),
    core("Wire/LinkStatus", ["KafkaConfig", "KafkaText", "KafkaWire"]),
    core("Wire/RecordDigests", ["KafkaRecords", "KafkaWire"]),
    core("Wire/ShareStatus", ["KafkaText"]),
    core("Wire/TableStatus", ["KafkaConfig", "KafkaText"]),
    core("Wire/TierStatus", ["KafkaText", "KafkaWire"]),
    core("Formats/AvroFiles", ["CMartletCodecs", "KafkaRecords", "KafkaText", "SchemaLanguages"]),
    core("Formats/Iceberg", ["AvroFiles", "KafkaRecords", "KafkaText", "SchemaLanguages"]),
    core("Formats/MartletParquet", ["KafkaRecords", "KafkaText"]),
    core("Formats/SchemaLanguages", ["KafkaText", "KafkaWire"]),
    core("Network/CertificateFormats", ["KafkaText"]),
    shell(
        "Network/MartletHTTPServer",
        ["Hummingbird", "HummingbirdCore", "Logging", "NIOCore", "NIOPosix", "NIOSSL"]),
    core("Network/KafkaConnection", ["KafkaProtocol", "KafkaSASL", "KafkaWire"]),
    shell(
        "Network/KafkaCredentials",
        [
            "Crypto", "CryptoExtras", "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire",
            "MartletHTTPClient", "NIOCore", "NIOSSL",
        ]),
    core("Network/KafkaSASL", ["KafkaText"]),
    core("Network/KafkaSecurity", ["Crypto", "CryptoExtras", "KafkaSASL", "KafkaText"]),
    shell(
        "Network/KafkaTLS",
        [
            "CMartletSuites", "CertificateFormats", "Crypto", "CryptoExtras", "KafkaText",
            "NIOCore", "NIOPosix", "NIOSSL", "NIOTLS",
        ]),
    shell(
        "Network/MartletObjectStore",
        [
            "Crypto", "DequeModule", "KafkaTLS", "KafkaText", "MartletHTTPClient", "NIOCore",
            "NIOHTTP1", "NIOPosix", "NIOSSL", "ObjectStoreCore",
        ]),
    core("Network/ObjectStoreCore", ["Crypto", "KafkaText"]),
    shell(
        "Network/PooledHTTP",
        ["AsyncHTTPClient", "MartletHTTPClient", "NIOCore", "NIOHTTP1", "NIOSSL"]),
    shell("Network/MartletRegistryClient", ["KafkaText"]),
    shell("Network/ServerTLS", ["CertificateFormats", "KafkaTLS", "Logging", "NIOSSL"]),
    shell(
        "Network/MartletHTTPClient",
        ["KafkaTLS", "KafkaText", "NIOCore", "NIOHTTP1", "NIOPosix", "NIOSSL"]),
    core(
        "Storage/LogStorage",
        ["KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire", "RecordDigests"]),
    shell("Storage/PosixFiles", ["CFileCalls", "LogStorage"]),
    core(
        "Storage/RemoteLog",
        ["HeapModule", "KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire", "LogStorage"]),
    shell(
        "Storage/StoreBackends",
        [
            "Crypto", "DequeModule", "KafkaConfig", "KafkaCredentials", "KafkaRecords", "KafkaSASL",
            "KafkaTLS", "KafkaText", "KafkaWire", "LogStorage", "MartletHTTPClient",
            "MartletObjectStore", "NIOCore", "NIOSSL", "PosixFiles", "RemoteLog",
        ]),
    shell(
        "Storage/Warehouse",
        [
            "Iceberg", "KafkaConfig", "KafkaText", "LogStorage", "PosixFiles", "RemoteLog",
            "StoreBackends",
        ]),
    shell(
        "Storage/IcebergClient",
        [
            "Iceberg", "KafkaConfig", "KafkaCredentials", "KafkaSASL", "KafkaTLS", "KafkaText",
            "MartletHTTPClient", "MartletObjectStore", "NIOCore", "NIOPosix", "ObjectStoreCore",
            "Warehouse",
        ]),
    core(
        "Cluster/ClusterController",
        ["KafkaConfig", "KafkaProtocol", "KafkaSecurity", "KafkaText", "KafkaWire", "LinkStatus"]),
    core(
        "Cluster/ClusterLinks",
        [
            "ClusterController", "KafkaConfig", "KafkaCoordinators", "KafkaProtocol",
            "KafkaRecords", "KafkaReplication", "KafkaSecurity", "KafkaText", "KafkaWire",
            "LinkStatus", "LogStorage",
        ]),
    core(
        "Cluster/KafkaCoordinators",
        [
            "HeapModule", "KafkaConfig", "KafkaProtocol", "KafkaRecords", "KafkaReplication",
            "KafkaText", "KafkaWire",
        ]),
    core(
        "Cluster/MetadataQuorum",
        ["DequeModule", "KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire", "LogStorage"]),
    core(
        "Cluster/KafkaReplication",
        ["KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire", "LogStorage"]),
    core(
        "Cluster/ReplicaComparison",
        [
            "DequeModule", "KafkaRecords", "KafkaText", "KafkaWire", "LogStorage", "RecordDigests",
            "TierStatus",
        ]),
    core(
        "Cluster/SharePartitions",
        ["KafkaConfig", "KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire", "ShareStatus"]),
    core(
        "Broker/BrokerCore",
        [
            "BrokerMetrics", "ClusterController", "ClusterLinks", "DequeModule", "HeapModule",
            "KafkaConfig",
            "KafkaConnection", "KafkaCoordinators", "KafkaProtocol", "KafkaRecords",
            "KafkaReplication", "KafkaSecurity", "KafkaText", "KafkaWire", "LinkStatus",
            "LogStorage", "MetadataQuorum", "RemoteLog", "ReplicaComparison", "SharePartitions",
            "ShareStatus", "TierStatus",
        ]),
    core("Broker/BrokerMetrics", ["Histogram", "KafkaWire"]),
    shell(
        "Broker/MartletServer",
        [
            "BrokerCore", "BrokerMetrics", "CFileCalls", "CThreadCalls", "CertificateFormats",
            "ClusterController", "Crypto", "CryptoExtras", "DequeModule", "Hummingbird",
            "KafkaConfig", "KafkaCoordinators", "KafkaCredentials", "KafkaProtocol",
            "KafkaReplication", "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire", "LinkStatus",
            "LogStorage",
            "Logging", "MartletHTTPClient", "MartletHTTPServer", "MetadataQuorum",
            "NIOConcurrencyHelpers", "NIOCore", "NIOPosix", "NIOSSL", "NIOTLS", "PosixFiles",
            "RemoteLog", "ServerTLS", "StoreBackends",
        ]),
    shell("Broker/MartletTesting", ["BrokerCore", "KafkaWire", "Logging", "MartletServer"]),
    shell(
        "Client/BlockingAdmin",
        ["KafkaProtocol", "KafkaTLS", "KafkaWire", "MartletClient", "ShareStatus"]),
    core(
        "Client/ClientCore",
        [
            "KafkaConfig", "KafkaConnection", "KafkaProtocol", "KafkaRecords", "KafkaSASL",
            "KafkaText", "KafkaWire",
        ]),
    shell(
        "Client/ClusterDiagnosis",
        [
            "BlockingAdmin", "KafkaConfig", "KafkaProtocol", "KafkaTLS", "KafkaText", "KafkaWire",
            "LinkInspection", "LinkStatus", "MartletClient", "MartletHTTPClient", "NIOCore",
            "NIOPosix", "NIOSSL", "ShareStatus", "TableInspection", "TableStatus", "TierQueries",
            "TierStatus",
        ]),
    core("Client/ClusterFile", ["KafkaConfig", "KafkaSecurity", "KafkaText", "Yams"]),
    shell(
        "Client/LinkInspection",
        [
            "BlockingAdmin", "KafkaConfig", "KafkaText", "KafkaWire", "LinkStatus", "MartletClient",
            "TierQueries",
        ]),
    shell(
        "Client/MartletClient",
        [
            "ClientCore", "CoreMetrics", "KafkaCredentials", "KafkaProtocol", "KafkaRecords",
            "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire", "Logging", "NIOCore", "NIOPosix",
            "NIOSSL", "NIOTLS", "ServiceLifecycle", "Tracing",
        ]),
    shell("Client/Rebalancing", ["KafkaWire", "MartletClient"]),
    shell("Client/RecordDecoding", ["BlockingAdmin", "KafkaRecords", "KafkaText", "KafkaWire"]),
    shell("Client/SharedFetching", ["KafkaWire", "Logging", "MartletClient"]),
    shell(
        "Client/TableInspection",
        ["BlockingAdmin", "KafkaConfig", "KafkaText", "MartletClient", "TableStatus"]),
    shell(
        "Client/TierQueries",
        ["KafkaProtocol", "KafkaText", "KafkaWire", "MartletClient", "TierStatus"]),
    shell("Streams/DiskStates", ["CMartletLMDB", "StreamsCore"]),
    shell(
        "Streams/MartletStreams",
        [
            "ClientCore", "CoreMetrics", "Hummingbird", "KafkaSASL", "KafkaTLS", "KafkaText",
            "KafkaWire", "Logging", "MartletClient", "MartletHTTPClient", "MartletHTTPServer",
            "MartletRegistryClient", "MartletSignals", "MartletTopology", "NIOCore",
            "SchemaLanguages", "ServiceLifecycle", "StreamsCore",
        ]),
    shell(
        "Streams/MartletTopology",
        ["ClientCore", "DequeModule", "KafkaRecords", "KafkaWire", "StreamsCore"]),
    core(
        "Streams/StreamsCore",
        ["ClientCore", "HeapModule", "KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire"],
        features: ["BuiltinModule"]),
    core(
        "Connect/ConnectCore",
        [
            "KafkaConfig", "KafkaRecords", "KafkaSecurity", "KafkaText", "KafkaWire",
            "SchemaLanguages",
        ]),
    core(
        "Connect/ConnectWorkerCore",
        [
            "ClientCore", "ConnectCore", "KafkaConfig", "KafkaProtocol", "KafkaRecords",
            "KafkaSecurity", "KafkaText", "KafkaWire",
        ]),
    shell(
        "Connect/MartletConnect",
        [
            "CJavaHost", "ClientCore", "ConnectCore", "ConnectWorkerCore", "Hummingbird",
            "KafkaConfig", "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire", "Logging",
            "MartletClient", "MartletHTTPClient", "MartletHTTPServer", "MartletRegistryClient",
            "MartletSignals", "NIOCore", "NIOSSL", "PooledHTTP", "ServerTLS",
        ]),
    core("Connectors/AMQPWire", []),
    shell(
        "Connectors/ChangeCapture",
        ["ConnectCore", "Crypto", "KafkaConfig", "KafkaText", "Logging", "MartletClient"]),
    shell(
        "Connectors/ConnectorNetwork", ["KafkaTLS", "KafkaText", "NIOCore", "NIOPosix", "NIOSSL"]),
    shell("Connectors/ElasticsearchConnector", ["KafkaRecords", "KafkaText", "MartletConnect"]),
    shell(
        "Connectors/HTTPConnector",
        [
            "Hummingbird", "KafkaConfig", "KafkaTLS", "KafkaText", "MartletClient",
            "MartletConnect", "MartletHTTPServer", "NIOCore",
        ]),
    core("Connectors/IcebergTables", ["Iceberg", "KafkaText", "KafkaWire", "MartletParquet"]),
    shell(
        "Connectors/JMSConnector",
        [
            "AMQPWire", "ConnectorNetwork", "KafkaTLS", "KafkaText", "KafkaWire", "MartletClient",
            "MartletConnect", "StompWire",
        ]),
    shell(
        "Connectors/MQTTConnector",
        ["ConnectorNetwork", "KafkaTLS", "Logging", "MQTTWire", "MartletClient", "MartletConnect"]),
    core("Connectors/MQTTWire", []),
    shell(
        "Connectors/MySQLConnector",
        [
            "ChangeCapture", "ConnectCore", "ConnectWorkerCore", "ConnectorNetwork", "CryptoExtras",
            "KafkaConfig", "KafkaTLS", "KafkaText", "KafkaWire", "Logging", "MartletClient",
            "MartletConnect", "MySQLOffsets", "MySQLSchema", "MySQLWire", "NIOSSL",
        ]),
    core("Connectors/MySQLOffsets", ["ConnectCore", "KafkaText", "MySQLSchema", "MySQLWire"]),
    core("Connectors/MySQLSchema", ["KafkaText"]),
    core(
        "Connectors/MySQLWire",
        ["CMartletCodecs", "CMartletZstd", "Crypto", "KafkaRecords", "KafkaText"]),
    shell(
        "Connectors/PostgresConnector",
        [
            "ChangeCapture", "ConnectCore", "ConnectWorkerCore", "ConnectorNetwork", "KafkaConfig",
            "KafkaSecurity", "KafkaTLS", "KafkaText", "Logging", "MartletConnect", "NIOSSL",
            "PostgresWire",
        ]),
    core("Connectors/PostgresWire", ["Crypto", "KafkaSASL", "KafkaSecurity", "KafkaText"]),
    shell(
        "Connectors/S3Connector",
        [
            "AvroFiles", "Crypto", "KafkaRecords", "KafkaText", "MartletConnect",
            "MartletObjectStore", "MartletParquet", "NIOCore", "PooledHTTP", "SchemaLanguages",
        ]),
    core("Connectors/StompWire", []),
    core(
        "Connectors/TableRows",
        [
            "Iceberg", "IcebergTables", "KafkaConfig", "KafkaRecords", "KafkaText",
            "MartletParquet", "SchemaLanguages",
        ]),
    core(
        "Connectors/TableWriter",
        [
            "Iceberg", "IcebergTables", "KafkaConfig", "KafkaRecords", "KafkaText", "KafkaWire",
            "MartletParquet", "TableRows",
        ]),
    shell(
        "Connectors/TopicTables",
        [
            "BlockingAdmin", "Iceberg", "IcebergTables", "KafkaConfig", "KafkaProtocol",
            "KafkaRecords", "KafkaText", "KafkaWire", "Logging", "MartletClient",
            "MartletHTTPClient", "MartletRegistryClient", "SchemaLanguages", "TableRows",
            "TableStatus", "TableWriter",
        ]),
    core("Gateway/ConsoleCore", ["ClientCore", "ConnectCore", "KafkaText", "SchemaLanguages"]),
    shell(
        "Gateway/MartletConsole",
        [
            "BlockingAdmin", "CConsolePage", "ClusterDiagnosis", "ConsoleCore", "Hummingbird",
            "KafkaConfig", "KafkaRecords", "KafkaTLS", "KafkaText", "KafkaWire", "LinkInspection",
            "Logging", "MartletClient", "MartletHTTPClient", "MartletRegistry", "NIOCore",
            "RESTCore", "Rebalancing", "RecordDecoding", "RegistryService", "SchemaLanguages",
            "ShareStatus", "SharedFetching", "TableInspection", "TierQueries", "TierStatus",
        ]),
    shell(
        "Gateway/MartletGateway",
        [
            "BlockingAdmin", "ClientCore", "Crypto", "Hummingbird", "Iceberg", "KafkaProtocol",
            "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire", "Logging", "MartletClient",
            "MartletConsole", "MartletHTTPServer", "MartletRegistry", "NIOCore", "NIOPosix",
            "RESTCore", "RegistryService", "SchemaLanguages", "ServerTLS", "SharedFetching",
            "TableCatalog",
        ]),
    core(
        "Gateway/RESTCore",
        ["ClientCore", "KafkaProtocol", "KafkaRecords", "KafkaSecurity", "KafkaText", "KafkaWire"]),
    shell(
        "Gateway/RegistryService",
        [
            "Hummingbird", "KafkaText", "KafkaWire", "Logging", "MartletClient", "MartletRegistry",
            "NIOCore", "SchemaLanguages",
        ]),
    shell(
        "Gateway/TableCatalog",
        [
            "BlockingAdmin", "Iceberg", "IcebergClient", "KafkaConfig", "KafkaProtocol",
            "KafkaRecords", "KafkaText", "KafkaWire", "Logging", "MartletClient", "TablePointers",
            "Warehouse",
        ]),
    core("Gateway/TablePointers", ["Iceberg", "KafkaConfig", "KafkaText"]),
    core("Gateway/MartletRegistry", ["Crypto", "KafkaText", "SchemaLanguages"]),
    core(
        "Simulation/ClusterSimulator",
        [
            "BrokerCore", "BrokerMetrics", "ClientCore", "ClusterController", "HeapModule",
            "KafkaConfig", "KafkaCoordinators", "KafkaProtocol", "KafkaRecords", "KafkaReplication",
            "KafkaWire", "LinkStatus", "LogStorage", "MetadataQuorum", "RemoteLog", "ShareStatus",
            "StreamsCore", "TierStatus",
        ]),
    core(
        "Simulation/FuzzTargets",
        [
            "AMQPWire", "BrokerCore", "BrokerMetrics", "CertificateFormats", "ClientCore",
            "ClusterController", "ClusterFile", "ConnectCore", "ConnectWorkerCore", "ConsoleCore",
            "Iceberg", "IcebergTables", "KafkaConfig",
            "KafkaCoordinators", "KafkaProtocol", "KafkaRecords", "KafkaReplication",
            "KafkaSecurity", "KafkaText", "KafkaWire", "LinkStatus", "LogStorage", "MQTTWire",
            "MartletParquet",
            "MetadataQuorum", "MySQLSchema", "MySQLWire", "ObjectStoreCore", "PostgresWire",
            "RESTCore", "RemoteLog", "ReplicaComparison", "SchemaLanguages", "StompWire",
            "StreamsCore", "TablePointers", "TableRows",
            "TableStatus", "TableWriter", "TierStatus",
        ]),
    core("Simulation/HistoryChecker", []),
    shell(
        "Tools/AdminTools",
        [
            "BlockingAdmin", "ClusterController", "KafkaConfig", "KafkaCoordinators",
            "KafkaProtocol", "KafkaSecurity", "KafkaText", "KafkaWire", "LogStorage",
            "MartletClient", "MetadataQuorum", "PosixFiles", "Rebalancing", "RemoteLog",
            "ShareStatus", "TierQueries", "TierStatus", "ToolSupport",
        ]),
    shell(
        "Tools/ApplyTool",
        [
            "ClusterFile", "KafkaConfig", "KafkaSecurity", "KafkaText", "MartletClient",
            "ToolSupport",
        ]
    ),
    shell(
        "Tools/ContainerImages",
        [
            "FileTools", "KafkaConfig", "KafkaText", "KafkaWire", "LogStorage", "PosixFiles",
            "ToolSupport",
        ]),
    shell(
        "Tools/LinkTool",
        [
            "KafkaConfig", "KafkaText", "LinkInspection", "LinkStatus", "MartletClient",
            "ToolSupport",
        ]),
    shell("Tools/MartletDoctor", ["ClusterDiagnosis", "MartletClient", "ToolSupport"]),
    shell(
        "Tools/FileTools",
        [
            "AdminTools", "BrokerCore", "ClusterController", "Crypto", "HistoryChecker",
            "KafkaConfig", "KafkaProtocol", "KafkaRecords", "KafkaSecurity", "KafkaText",
            "KafkaWire", "LogStorage", "MartletClient", "MetadataQuorum", "PosixFiles",
            "RecordDecoding", "RemoteLog", "StoreBackends", "SwiftASN1", "TierQueries",
            "TierStatus", "ToolSupport", "X509",
        ]),
    shell(
        "Tools/RecordTools",
        [
            "ClientCore", "ClusterDiagnosis", "KafkaCoordinators", "KafkaProtocol", "KafkaRecords",
            "KafkaText", "KafkaWire", "MartletClient", "MartletDoctor", "RecordDecoding",
            "ToolSupport",
        ]),
    shell(
        "Tools/Supervision",
        [
            "CProcessCalls", "CThreadCalls", "ConnectWorkerCore", "KafkaConfig", "KafkaTLS",
            "KafkaText", "KafkaWire", "Logging", "MartletHTTPServer", "MartletSignals", "NIOCore",
            "ToolSupport",
        ]),
    shell("Tools/TableTool", ["KafkaText", "TableInspection", "TableStatus", "ToolSupport"]),
    shell("Tools/ToolSupport", ["BlockingAdmin", "KafkaConfig", "KafkaText", "MartletClient"]),
    executable(
        "Tools/martlet",
        [
            "AdminTools", "ApplyTool", "BrokerCore", "BrokerMetrics", "CProcessCalls", "ClientCore",
            "ContainerImages", "ElasticsearchConnector", "FileTools", "HTTPConnector",
            "JMSConnector", "KafkaConfig", "KafkaRecords", "KafkaTLS", "KafkaText", "LinkTool",
            "Logging", "MQTTConnector", "MartletClient", "MartletConnect", "MartletDoctor",
            "MartletGateway", "MartletHTTPServer", "MartletRegistry", "MartletServer",
            "MartletSignals", "MySQLConnector", "PosixFiles", "PostgresConnector", "RESTCore",
            "RecordTools", "RegistryService", "S3Connector", "SchemaLanguages", "ServerTLS",
            "Supervision", "TableCatalog", "TableRows", "TableStatus", "TableTool", "TableWriter",
            "ToolSupport", "TopicTables",
        ]),
    executable("Tools/protocolgen", []),
    executable("Tools/simulate", ["ClusterSimulator", "KafkaWire"]),
]

let cTargets: [Target] = [
    .target(name: "CProcessCalls", path: "Sources/Base/CProcessCalls"),
    .target(name: "CThreadCalls", path: "Sources/Base/CThreadCalls"),
    .systemLibrary(
        name: "CMartletSystemCodecs", path: "Sources/Wire/CMartletSystemCodecs",
        pkgConfig: "liblz4 libzstd snappy",
        providers: [
            .apt(["liblz4-dev", "libsnappy-dev", "libzstd-dev", "zlib1g-dev"]),
            .brew(["lz4", "snappy", "zstd"]),
        ]),
    .target(
        name: "CMartletCodecs", dependencies: ["CMartletSystemCodecs"],
        path: "Sources/Wire/CMartletCodecs",
        linkerSettings: ["z", "lz4", "zstd", "snappy"].map { .linkedLibrary($0) }),
    .target(name: "CMartletSuites", path: "Sources/Network/CMartletSuites"),
    .target(name: "CFileCalls", path: "Sources/Storage/CFileCalls"),
    .systemLibrary(
        name: "CMartletLMDB", path: "Sources/Streams/CMartletLMDB",
        providers: [.apt(["liblmdb-dev"])]),
    .systemLibrary(
        name: "CMartletZstd", path: "Sources/Connectors/CMartletZstd", pkgConfig: "libzstd",
        providers: [.apt(["libzstd-dev"]), .brew(["zstd"])]),
    .target(name: "CJavaHost", path: "Sources/Connect/CJavaHost", exclude: ["Host"]),
    .target(name: "CConsolePage", path: "Sources/Gateway/CConsolePage", exclude: ["Page"]),
]

/// Examples and benchmarks.
let programs: [Target] = [
    program("exactly-once-copy", "Examples/ExactlyOnceCopy", ["MartletClient"]),
    program("fraud-alerts", "Examples/FraudAlerts", ["MartletStreams"]),
    program("machine-load", "Examples/MachineLoad", ["MartletConnect"]),
    program("newcomer", "Examples/Newcomer", ["MartletClient"]),
    program("order-quotes", "Examples/OrderQuotes", ["MartletStreams"]),
    program("order-totals", "Examples/OrderTotals", ["MartletStreams"]),
    program("record-pipe", "Examples/RecordPipe", ["MartletClient"]),
    program("sensor-averages", "Examples/SensorAverages", ["MartletStreams"]),
    program("shop-visits", "Examples/ShopVisits", ["MartletStreams"]),
    program("word-count", "Examples/WordCount", ["MartletStreams"]),
    program("client-load", "bench/ClientLoad", ["MartletClient"]),
    program(
        "imagescale", "bench/ImageScale",
        ["ClusterController", "KafkaProtocol", "KafkaWire", "MetadataQuorum"]),
    program(
        "streams-load", "bench/StreamsLoad",
        ["ClientCore", "DiskStates", "KafkaWire", "MartletStreams", "StreamsCore"]),
]

let testTargets: [Target] = [
    support("TableTestSupport", ["Iceberg", "IcebergTables", "KafkaWire", "MartletParquet"]),
    support("TestSupport", []),
    support("ToolTestSupport", ["KafkaProtocol", "KafkaWire", "ToolSupport"]),
    tests("Base/KafkaText", ["KafkaText"], data: ["Golden"]),
    tests("Base/KafkaWire", ["KafkaText", "KafkaWire"]),
    tests("Base/MartletSignals", ["MartletSignals"]),
    tests("Wire/KafkaConfig", ["KafkaConfig", "KafkaText", "TestSupport"]),
    tests("Wire/KafkaProtocol", ["KafkaProtocol", "KafkaWire"], data: ["Golden"]),
    tests("Wire/KafkaRecords", ["KafkaRecords", "KafkaWire", "TestSupport"]),
    tests("Wire/RecordDigests", ["KafkaRecords", "KafkaWire", "RecordDigests"]),
    tests(
        "Formats/Iceberg", ["AvroFiles", "Iceberg", "KafkaRecords", "KafkaText"], data: ["Golden"]),
    tests("Formats/MartletParquet", ["KafkaText", "MartletParquet"]),
    tests("Formats/SchemaLanguages", ["KafkaText", "SchemaLanguages"], data: ["Golden"]),
    tests("Network/CertificateFormats", ["CertificateFormats", "KafkaText"], data: ["Golden"]),
    tests(
        "Network/KafkaConnection",
        ["KafkaConnection", "KafkaProtocol", "KafkaSecurity", "KafkaWire"]),
    tests(
        "Network/KafkaCredentials",
        ["KafkaCredentials", "KafkaSecurity", "KafkaText", "MartletHTTPClient"]),
    tests("Network/KafkaSecurity", ["KafkaSASL", "KafkaSecurity", "KafkaText"], data: ["Golden"]),
    tests(
        "Network/KafkaTLS",
        [
            "CertificateFormats", "KafkaTLS", "KafkaText", "NIOCore", "NIOEmbedded", "NIOSSL",
            "ServerTLS", "TestSupport",
        ], data: ["Golden"]),
    tests("Network/ObjectStoreCore", ["ObjectStoreCore"]),
    tests(
        "Network/MartletObjectStore",
        ["MartletHTTPClient", "MartletObjectStore", "NIOHTTP1", "TestSupport"]),
    tests("Network/MartletRegistryClient", ["KafkaText", "MartletRegistryClient"]),
    tests(
        "Network/MartletHTTPClient",
        ["KafkaText", "MartletHTTPClient", "NIOCore", "NIOHTTP1", "NIOPosix", "TestSupport"]),
    tests(
        "Storage/LogStorage",
        ["KafkaProtocol", "KafkaRecords", "KafkaWire", "LogStorage", "PosixFiles"],
        data: ["Golden"]),
    tests(
        "Storage/RemoteLog",
        [
            "KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire", "LogStorage", "RemoteLog",
            "TestSupport",
        ], data: ["Aiven/Golden"]),
    tests(
        "Storage/StoreBackends",
        [
            "KafkaConfig", "KafkaWire", "LogStorage", "MartletObjectStore", "NIOCore", "NIOHTTP1",
            "NIOPosix", "PosixFiles", "RemoteLog", "StoreBackends",
        ]),
    tests("Storage/Warehouse", ["Iceberg", "Warehouse"]),
    tests(
        "Storage/IcebergClient",
        ["Iceberg", "IcebergClient", "NIOCore", "NIOHTTP1", "NIOPosix", "Warehouse"]),
    tests(
        "Cluster/ClusterController",
        [
            "ClusterController", "KafkaConfig", "KafkaProtocol", "KafkaRecords", "KafkaSecurity",
            "KafkaText", "KafkaWire", "TestSupport",
        ]),
    tests(
        "Cluster/ClusterLinks",
        [
            "ClusterController", "ClusterLinks", "KafkaCoordinators", "KafkaProtocol",
            "KafkaRecords", "KafkaReplication", "KafkaWire", "LinkStatus", "LogStorage",
        ]),
    tests(
        "Cluster/KafkaCoordinators",
        [
            "KafkaConfig", "KafkaCoordinators", "KafkaProtocol", "KafkaRecords", "KafkaText",
            "KafkaWire", "TestSupport",
        ], data: ["Golden", "Transcripts"]),
    tests(
        "Cluster/MetadataQuorum",
        ["KafkaProtocol", "KafkaRecords", "KafkaWire", "LogStorage", "MetadataQuorum"]),
    tests(
        "Cluster/KafkaReplication",
        ["KafkaProtocol", "KafkaRecords", "KafkaReplication", "KafkaWire", "LogStorage"]),
    tests(
        "Cluster/ReplicaComparison",
        ["KafkaWire", "LogStorage", "RecordDigests", "ReplicaComparison", "TierStatus"],
        data: ["Golden"]),
    tests(
        "Cluster/SharePartitions",
        ["KafkaProtocol", "KafkaRecords", "KafkaWire", "SharePartitions", "ShareStatus"]),
    tests(
        "Broker/BrokerCore",
        [
            "BrokerCore", "BrokerMetrics", "ClientCore", "ClusterController", "KafkaConfig",
            "KafkaConnection", "KafkaCoordinators", "KafkaProtocol", "KafkaRecords",
            "KafkaReplication", "KafkaSecurity", "KafkaText", "KafkaWire", "LinkStatus",
            "LogStorage", "MetadataQuorum", "RemoteLog", "ReplicaComparison", "ShareStatus",
            "TierStatus",
        ], data: ["Cluster/Golden"]),
    tests("Broker/BrokerMetrics", ["BrokerMetrics", "KafkaWire"]),
    tests(
        "Broker/MartletServer",
        [
            "BrokerCore", "Crypto", "KafkaConfig", "KafkaProtocol", "KafkaRecords",
            "KafkaReplication", "KafkaSecurity", "KafkaText", "KafkaWire", "LogStorage", "Logging",
            "MartletHTTPServer", "MartletServer", "MetadataQuorum", "NIOConcurrencyHelpers",
            "NIOCore", "NIOPosix", "PosixFiles", "TestSupport",
        ], data: ["Golden"]),
    tests("Broker/MartletTesting", ["MartletClient", "MartletTesting"]),
    tests(
        "Client/ClientCore",
        ["ClientCore", "KafkaProtocol", "KafkaRecords", "KafkaSecurity", "KafkaText", "KafkaWire"]),
    tests(
        "Client/ClusterDiagnosis",
        [
            "BlockingAdmin", "ClusterDiagnosis", "KafkaProtocol", "KafkaWire", "LinkInspection",
            "LinkStatus", "MartletClient", "ShareStatus", "TableInspection", "TableStatus",
            "TierStatus", "ToolTestSupport",
        ]),
    tests(
        "Client/MartletClient",
        [
            "ClientCore", "InMemoryTracing", "KafkaProtocol", "KafkaRecords", "KafkaSecurity",
            "KafkaWire", "Logging", "MartletClient", "MartletTesting", "MetricsTestKit", "NIOCore",
            "NIOPosix", "NIOSSL", "ServiceLifecycle", "TestSupport", "Tracing",
        ]),
    tests("Client/ClusterFile", ["ClusterFile"]),
    tests("Client/Rebalancing", ["KafkaWire", "Rebalancing"]),
    tests("Client/RecordDecoding", ["RecordDecoding", "TestSupport"]),
    tests(
        "Client/SharedFetching",
        ["KafkaWire", "Logging", "MartletClient", "MartletTesting", "SharedFetching"]),
    tests("Streams/DiskStates", ["ClientCore", "DiskStates", "KafkaWire", "StreamsCore"]),
    tests(
        "Streams/MartletStreams",
        [
            "DiskStates", "KafkaProtocol", "KafkaText", "KafkaWire", "Logging", "MartletClient",
            "MartletHTTPServer", "MartletStreams", "MartletTesting", "MetricsTestKit",
            "RegistryService", "ServiceLifecycle", "StreamsCore", "TestSupport",
        ], data: ["Golden"]),
    tests("Streams/MartletTopology", ["KafkaWire", "MartletTopology", "TestSupport"]),
    tests(
        "Streams/StreamsCore",
        ["ClientCore", "KafkaRecords", "KafkaText", "KafkaWire", "StreamsCore", "TestSupport"],
        data: ["Golden"]),
    tests(
        "Connect/ConnectCore", ["ConnectCore", "KafkaConfig", "KafkaText", "TestSupport"],
        data: ["Golden"]),
    tests(
        "Connect/ConnectWorkerCore",
        [
            "ClientCore", "ConnectCore", "ConnectWorkerCore", "KafkaConfig", "KafkaRecords",
            "KafkaSecurity", "KafkaText", "KafkaWire", "TestSupport",
        ], data: ["Golden"]),
    tests(
        "Connect/MartletConnect",
        [
            "ConnectCore", "ConnectWorkerCore", "MartletClient", "MartletConnect", "MartletTesting",
            "TestSupport",
        ]),
    tests("Connectors/AMQPWire", ["AMQPWire"]),
    tests("Connectors/ChangeCapture", ["ChangeCapture", "ConnectCore", "KafkaText", "Logging"]),
    tests("Connectors/ConnectorNetwork", ["ConnectorNetwork", "NIOCore"]),
    tests(
        "Connectors/ElasticsearchConnector",
        ["ElasticsearchConnector", "MartletConnect", "TestSupport"], data: ["Golden"]),
    tests("Connectors/HTTPConnector", ["HTTPConnector", "KafkaText", "MartletConnect"]),
    tests(
        "Connectors/IcebergTables",
        [
            "Iceberg", "IcebergTables", "KafkaWire", "MartletParquet", "TableTestSupport",
        ]
    ),
    tests("Connectors/JMSConnector", ["AMQPWire", "JMSConnector", "MartletConnect", "StompWire"]),
    tests("Connectors/MQTTConnector", ["Logging", "MQTTConnector", "MQTTWire", "MartletConnect"]),
    tests(
        "Connectors/MySQLConnector",
        ["ChangeCapture", "ConnectCore", "MartletConnect", "MySQLConnector", "MySQLSchema"],
        data: ["Golden"]),
    tests(
        "Connectors/MySQLOffsets",
        ["ConnectCore", "KafkaWire", "MySQLOffsets", "MySQLSchema", "MySQLWire"], data: ["Golden"]),
    tests("Connectors/MySQLSchema", ["KafkaText", "MySQLSchema"]),
    tests("Connectors/MySQLWire", ["KafkaText", "MySQLWire"]),
    tests(
        "Connectors/PostgresConnector",
        [
            "ChangeCapture", "ConnectCore", "KafkaText", "KafkaWire", "Logging", "MartletConnect",
            "PostgresConnector", "PostgresWire", "TestSupport",
        ], data: ["Golden"]),
    tests("Connectors/PostgresWire", ["KafkaSASL", "KafkaSecurity", "PostgresWire"]),
    tests(
        "Connectors/S3Connector",
        [
            "AvroFiles", "MartletConnect", "MartletObjectStore", "MartletParquet", "S3Connector",
            "TestSupport",
        ],
        data: ["Golden"]
    ),
    tests(
        "Connectors/TableWriter",
        [
            "Iceberg", "IcebergTables", "KafkaConfig", "KafkaRecords", "KafkaWire",
            "MartletParquet", "TableRows", "TableTestSupport", "TableWriter",
        ], data: ["Golden"]),
    tests(
        "Connectors/TopicTables",
        [
            "BlockingAdmin", "KafkaProtocol", "KafkaRecords", "KafkaWire", "TableRows",
            "TableStatus", "TableWriter", "TopicTables",
        ], data: ["Golden"]),
    tests(
        "Connectors/TableRows",
        [
            "Iceberg", "IcebergTables", "KafkaConfig", "KafkaRecords", "KafkaText", "KafkaWire",
            "MartletParquet", "SchemaLanguages", "TableRows",
        ]),
    tests("Gateway/ConsoleCore", ["ConsoleCore", "KafkaText", "SchemaLanguages"]),
    tests(
        "Gateway/MartletConsole",
        [
            "ConsoleCore", "KafkaText", "Logging", "MartletClient", "MartletConsole",
            "MartletHTTPServer", "MartletTesting", "TestSupport",
        ]),
    tests(
        "Gateway/MartletGateway",
        [
            "Hummingbird", "KafkaText", "Logging", "MartletGateway", "MartletTesting", "RESTCore",
            "TestSupport",
        ]),
    tests(
        "Gateway/RESTCore",
        ["ClientCore", "KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire", "RESTCore"]),
    tests(
        "Gateway/RegistryService",
        [
            "Logging", "MartletClient", "MartletHTTPServer", "MartletTesting", "RegistryService",
            "TestSupport",
        ]),
    tests(
        "Gateway/TableCatalog",
        [
            "Iceberg", "KafkaConfig", "KafkaRecords", "KafkaText", "KafkaWire", "TableCatalog",
            "TablePointers", "Warehouse",
        ], data: ["Golden"]),
    tests("Gateway/MartletRegistry", ["KafkaText", "MartletRegistry", "SchemaLanguages"]),
    tests(
        "Simulation/ClusterSimulator",
        [
            "BrokerCore", "BrokerMetrics", "ClusterController", "ClusterSimulator", "KafkaProtocol",
            "KafkaRecords", "KafkaWire", "MetadataQuorum", "ShareStatus",
        ], data: ["Transcripts"]),
    tests(
        "Simulation/FuzzTargets",
        [
            "AMQPWire", "BrokerMetrics", "FuzzTargets", "KafkaProtocol", "KafkaRecords",
            "KafkaWire", "MetadataQuorum", "TestSupport",
        ], data: ["Corpus"]),
    tests("Simulation/HistoryChecker", ["HistoryChecker"]),
    tests(
        "Tools/AdminTools",
        [
            "AdminTools", "KafkaProtocol", "KafkaText", "KafkaWire", "LogStorage", "MartletClient",
            "MetadataQuorum", "PosixFiles", "Rebalancing", "ToolSupport", "ToolTestSupport",
        ]),
    tests(
        "Tools/ContainerImages",
        ["ContainerImages", "KafkaText", "TestSupport", "ToolSupport", "ToolTestSupport"]),
    tests(
        "Tools/FileTools",
        [
            "BrokerCore", "ClusterController", "FileTools", "KafkaCoordinators", "KafkaProtocol",
            "KafkaRecords", "KafkaText", "KafkaWire", "LogStorage", "MetadataQuorum", "PosixFiles",
            "RemoteLog", "TestSupport", "ToolSupport", "ToolTestSupport",
        ]),
    tests(
        "Tools/RecordTools",
        [
            "ClientCore", "KafkaProtocol", "KafkaRecords", "KafkaWire", "RecordTools",
            "ToolSupport", "ToolTestSupport",
        ]),
    tests(
        "Tools/ToolSupport",
        [
            "ClientCore", "KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire",
            "MartletClient", "ToolSupport", "ToolTestSupport",
        ]),
    tests(
        "Tools/martlet",
        [
            "BrokerCore", "ClientCore", "ClusterDiagnosis", "ConnectCore", "ConnectWorkerCore",
            "KafkaConfig", "KafkaProtocol", "KafkaRecords", "KafkaText", "Logging", "MartletClient",
            "MartletConnect", "MartletServer", "MartletStreams", "TestSupport", "ToolSupport",
            "ToolTestSupport", "martlet",
        ], data: ["Golden"]),
    tests("Tools/protocolgen", ["protocolgen"]),
    tests(
        "Project/ConfigParity",
        ["ClientCore", "ClusterController", "KafkaConfig", "KafkaProtocol"], data: ["Golden"]),
    tests("Project/Layering", ["TestSupport"]),
]

let package = Package(
    name: "martlet",
    // Only the client and Streams libraries are written for macOS, and they are untested there.
    platforms: [.macOS(.v26)],
    products: [
        .executable(name: "martlet", targets: ["martlet"]),
        .library(name: "MartletServer", targets: ["MartletServer"]),
        .library(name: "ClientCore", targets: ["ClientCore"]),
        .library(name: "MartletClient", targets: ["MartletClient"]),
        .library(name: "MartletTesting", targets: ["MartletTesting"]),
        .library(name: "MartletConnect", targets: ["MartletConnect"]),
        .library(name: "MartletStreams", targets: ["MartletStreams"]),
        // Topologies and the test driver, without networking.
        .library(name: "MartletTopology", targets: ["MartletTopology"]),
        // Requires liblmdb-dev; MartletStreams alone does not.
        .library(name: "DiskStates", targets: ["DiskStates"]),
        // The library that `scripts/fuzz` links with libFuzzer.
        .library(name: "FuzzTargets", type: .static, targets: ["FuzzTargets"]),
    ],
    dependencies: [
        .package(url: "https://github.com/swift-server/async-http-client.git", from: "1.37.0"),
        .package(url: "https://github.com/apple/swift-nio.git", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-ssl.git", exact: "2.37.6"),
        .package(url: "https://github.com/apple/swift-certificates.git", from: "1.21.1"),
        .package(url: "https://github.com/apple/swift-asn1.git", from: "1.7.4"),
        .package(url: "https://github.com/apple/swift-crypto.git", from: "4.5.2"),
        .package(url: "https://github.com/apple/swift-log.git", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics.git", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-collections.git", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing.git", from: "1.7.3"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift.git", from: "0.2.0"),
        .package(url: "https://github.com/jpsim/Yams.git", from: "6.2.2"),
        .package(
            url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.28.1",
            traits: []),
        .package(
            url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
    ],
    targets: swiftTargets + cTargets + programs + testTargets
)

// `make test-swift TARGET=LogStorage,KafkaReplication` declares only the test targets of those modules,
// because SwiftPM builds and links all declared ones together.
if let selection = Context.environment["MARTLET_TEST_TARGETS"], !selection.isEmpty {
    let selected = selection.split(separator: ",").map { "\($0)Tests" }
    package.targets.removeAll { $0.isTest && !selected.contains($0.name) }
}

/// Resolves module names to targets of this package or to products of its dependencies.
func dependencies(_ modules: [String]) -> [Target.Dependency] {
    let externalModules = [
        "async-http-client": ["AsyncHTTPClient"],
        "hdrhistogram-swift": ["Histogram"],
        "hummingbird": ["Hummingbird", "HummingbirdCore"],
        "swift-asn1": ["SwiftASN1"],
        "swift-certificates": ["X509"],
        "swift-collections": ["DequeModule", "HeapModule"],
        "swift-crypto": ["Crypto", "CryptoExtras"],
        "swift-distributed-tracing": ["InMemoryTracing", "Tracing"],
        "swift-log": ["Logging"],
        "swift-metrics": ["CoreMetrics", "MetricsTestKit"],
        "swift-nio": [
            "NIOConcurrencyHelpers", "NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix", "NIOTLS",
        ],
        "swift-nio-ssl": ["NIOSSL"],
        "swift-service-lifecycle": ["ServiceLifecycle"],
        "Yams": ["Yams"],
    ]
    return modules.map { module in
        externalModules.first { $0.value.contains(module) }
            .map { .product(name: module, package: $0.key) } ?? .target(name: module)
    }
}

/// Returns the settings of every Swift target, plus the given experimental features.
func settings(_ features: [String] = []) -> [SwiftSetting] {
    [.enableUpcomingFeature("ExistentialAny")] + features.map { .enableExperimentalFeature($0) }
}

func name(of path: String) -> String { String(path.drop { $0 != "/" }.dropFirst()) }

/// Returns a target without I/O, clocks or threads, in which every unsafe use is marked `unsafe`.
func core(_ path: String, _ imports: [String], features: [String] = []) -> Target {
    .target(
        name: name(of: path), dependencies: dependencies(imports), path: "Sources/\(path)",
        swiftSettings: settings(["Lifetimes"] + features) + [.strictMemorySafety()])
}

/// Returns a target that may perform I/O.
func shell(_ path: String, _ imports: [String]) -> Target {
    .target(
        name: name(of: path), dependencies: dependencies(imports), path: "Sources/\(path)",
        swiftSettings: settings())
}

func executable(_ path: String, _ imports: [String]) -> Target {
    program(name(of: path), "Sources/\(path)", imports)
}

func program(_ name: String, _ path: String, _ imports: [String]) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies(imports), path: path, swiftSettings: settings())
}

/// Returns a library that only tests import.
func support(_ name: String, _ imports: [String]) -> Target {
    .target(
        name: name, dependencies: dependencies(imports), path: "Tests/Support/\(name)",
        swiftSettings: settings())
}

/// Returns the test target of a module. Tests read their `data` directories by path.
func tests(_ path: String, _ imports: [String], data: [String] = []) -> Target {
    .testTarget(
        name: "\(name(of: path))Tests", dependencies: dependencies(imports),
        path: "Tests/\(path)Tests", exclude: data, swiftSettings: settings(["Lifetimes"]))
}
