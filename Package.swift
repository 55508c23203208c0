// swift-tools-version: 6.2
import PackageDescription

// Each target lists exactly the modules that it imports; a test target omits its module and that
// module's imports. A folder of Sources imports only the folders before it (docs/ARCHITECTURE.md).
// LayeringTests checks both rules.

/// The kinds of build that the Makefile runs (ADR 31).
enum Build: String {
    /// The binary that users run, and debug builds.
    case standard
    /// CI's, which optimizes fewer add-ons.
    case quick
    /// With ThreadSanitizer.
    case tsan

    /// `nil` for a plain `swift build`, and in a package that depends on this one.
    static let current = Context.environment["MARTLET_BUILD"].flatMap(Build.init)
}

/// The modules that are not on the path of records. Unoptimized, they compile in a quarter of the
/// time.
let coldModules: Set<String> = [
    // Startup, shutdown and logins.
    "KafkaCredentials",
    // Pages and reports for operators. The modules below them read and decode the records.
    "BlockingAdmin", "ClusterDiagnosis", "FileTools", "MartletConsole",
    // Catalogs, which handle a few requests for each commit of a table.
    "TableCatalog", "Warehouse",
    // Commands and launchers, which wait for the cluster or for a process.
    "AdminTools", "ClusterFile", "ContainerImages", "MartletCommands", "MartletDoctor",
    "NodeCommands", "StorageCommand", "Supervision", "TableTools", "martlet", "martlet-core",
    // Code that only tests and builds run.
    "FuzzTargets", "protocolgen",
    // Examples that no benchmark runs.
    "fraud-alerts", "machine-load", "newcomer", "order-quotes", "order-totals", "sensor-averages",
    "shop-visits",
]

/// The add-ons that handle records, but too few in the tests of CI to repay their optimization.
let coldModulesOfCI: Set<String> = [
    "ChangeCapture", "ConnectCore", "ConnectWorkerCore", "ConnectorNetwork", "ConsoleCore",
    "ElasticsearchConnector", "HTTPConnector", "JMSConnector", "MQTTConnector", "MartletConnect",
    "MartletGateway", "MartletRegistry", "MartletSchemas", "MartletStreams", "MessagingWire",
    "MySQLConnector", "MySQLCore", "PostgresConnector", "PostgresWire", "RESTCore",
    "RecordDecoding", "RecordTools", "RegistryService", "S3Connector", "TableWriterProcess",
    "client-load", "imagescale", "streams-load",
]

let swiftTargets: [Target] = [
    core("Base/KafkaText", []),
    core("Base/KafkaWire", ["KafkaText"]),
    shell("Base/MartletSignals", []),
    core("Wire/HealthConditions", []),
    core("Wire/KafkaConfig", ["KafkaText"]),
    core("Wire/KafkaProtocol", ["KafkaWire"]),
    core("Wire/KafkaRecords", ["CMartletCodecs", "KafkaWire"]),
    core("Wire/NodeStatus", ["KafkaConfig", "KafkaText", "KafkaWire"]),
    core("Wire/Rebalancing", ["KafkaWire"]),
    core("Wire/RecordDigests", ["KafkaRecords", "KafkaWire"]),
    core("Formats/Iceberg", ["KafkaRecords", "KafkaText", "SchemaLanguages"]),
    core("Formats/MartletParquet", ["KafkaRecords", "KafkaText"]),
    core("Formats/SchemaLanguages", ["CMartletCodecs", "KafkaRecords", "KafkaText", "KafkaWire"]),
    core("Network/CertificateFormats", ["KafkaText"]),
    shell(
        "Network/MartletHTTPServer",
        [
            "Hummingbird", "HummingbirdCore", "ListeningSockets", "Logging", "NIOCore", "NIOPosix",
            "NIOSSL",
        ]),
    core("Network/KafkaConnection", ["KafkaProtocol", "KafkaSASL", "KafkaWire"]),
    shell(
        "Network/KafkaCredentials",
        [
            "Crypto", "CryptoExtras", "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire",
            "MartletHTTPClient", "MartletObjectStore", "NIOCore", "NIOSSL",
        ]),
    core("Network/KafkaSASL", ["KafkaText"]),
    core(
        "Network/KafkaSecurity", ["Crypto", "CryptoExtras", "KafkaSASL", "KafkaText", "KafkaWire"]),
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
    shell("Network/ListeningSockets", ["KafkaTLS", "KafkaText", "NIOCore"]),
    shell("Network/MartletRegistryClient", ["KafkaText"]),
    shell("Network/ServerTLS", ["CertificateFormats", "KafkaTLS", "Logging", "NIOSSL"]),
    shell(
        "Network/MartletHTTPClient",
        ["KafkaTLS", "KafkaText", "NIOCore", "NIOHTTP1", "NIOPosix", "NIOSSL"]),
    core(
        "Storage/LogStorage",
        ["KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire", "RecordDigests"],
        features: ["BuiltinModule"]),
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
    core(
        "Cluster/ClusterBalancer",
        [
            "ClusterController", "KafkaConfig", "KafkaProtocol", "KafkaText", "KafkaWire",
            "NodeStatus", "Rebalancing",
        ]),
    core(
        "Cluster/ClusterController",
        ["KafkaConfig", "KafkaProtocol", "KafkaSecurity", "KafkaText", "KafkaWire", "NodeStatus"]),
    core(
        "Cluster/ClusterLinks",
        [
            "ClusterController", "KafkaConfig", "KafkaCoordinators", "KafkaProtocol",
            "KafkaRecords", "KafkaReplication", "KafkaSecurity", "KafkaText", "KafkaWire",
            "LogStorage", "NodeStatus",
        ]),
    core(
        "Cluster/ClusterPeers",
        [
            "DequeModule", "KafkaConnection", "KafkaProtocol", "KafkaSecurity", "KafkaText",
            "KafkaWire", "NodeStatus",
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
            "DequeModule", "KafkaRecords", "KafkaText", "KafkaWire", "LogStorage", "NodeStatus",
            "RecordDigests",
        ]),
    core(
        "Cluster/SharePartitions",
        ["KafkaConfig", "KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire", "NodeStatus"]),
    core(
        "Broker/BrokerCore",
        [
            "BrokerMetrics", "ClusterBalancer", "ClusterController", "ClusterLinks", "ClusterPeers",
            "DequeModule",
            "HeapModule", "KafkaConfig", "KafkaConnection", "KafkaCoordinators", "KafkaProtocol",
            "KafkaRecords", "KafkaReplication", "KafkaSecurity", "KafkaText", "KafkaWire",
            "LogStorage", "MetadataQuorum", "NodeStatus", "PartitionCells", "RemoteLog",
            "ReplicaComparison", "ShareLeaders", "SharePartitions", "TieredStorage",
        ]),
    core("Broker/BrokerMetrics", ["Histogram", "KafkaCoordinators", "KafkaProtocol", "KafkaWire"]),
    core(
        "Broker/PartitionCells",
        [
            "BrokerMetrics", "ClusterController", "DequeModule", "KafkaConfig", "KafkaProtocol",
            "KafkaRecords", "KafkaReplication", "KafkaText", "KafkaWire", "LogStorage", "RemoteLog",
        ]),
    core(
        "Broker/ShareLeaders",
        [
            "BrokerMetrics", "KafkaConfig", "KafkaCoordinators", "KafkaProtocol", "KafkaRecords",
            "KafkaReplication", "KafkaText", "KafkaWire", "LogStorage", "NodeStatus",
            "PartitionCells", "RemoteLog", "SharePartitions", "TieredStorage",
        ]),
    core(
        "Broker/TieredStorage",
        [
            "BrokerMetrics", "ClusterController", "ClusterPeers", "DequeModule", "KafkaConfig",
            "KafkaCoordinators", "KafkaProtocol", "KafkaRecords", "KafkaReplication",
            "KafkaSecurity", "KafkaText", "KafkaWire", "LogStorage", "MetadataQuorum", "NodeStatus",
            "PartitionCells", "RemoteLog",
        ]),
    shell(
        "Broker/MartletServer",
        [
            "BrokerCore", "BrokerMetrics", "CFileCalls", "CThreadCalls", "CertificateFormats",
            "ClusterController", "ClusterPeers", "Crypto", "CryptoExtras", "DequeModule",
            "KafkaConfig", "KafkaCoordinators", "KafkaCredentials", "KafkaProtocol", "KafkaRecords",
            "KafkaReplication", "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire",
            "ListeningSockets", "LogStorage", "Logging", "MartletHTTPClient", "MetadataQuorum",
            "NIOConcurrencyHelpers", "NIOCore", "NIOHTTP1", "NIOPosix", "NIOSSL", "NIOTLS",
            "NodeStatus", "PartitionCells", "PosixFiles", "RemoteLog", "ServerTLS", "StoreBackends",
            "TieredStorage",
        ]),
    shell("Broker/MartletTesting", ["BrokerCore", "KafkaWire", "Logging", "MartletServer"]),
    shell(
        "Client/BlockingAdmin",
        [
            "CommandBasics", "KafkaConfig", "KafkaProtocol", "KafkaTLS", "KafkaText", "KafkaWire",
            "MartletClient", "NodeStatus", "Rebalancing",
        ]),
    core(
        "Client/ClientCore",
        [
            "HeapModule", "KafkaConfig", "KafkaConnection", "KafkaProtocol", "KafkaRecords",
            "KafkaSASL", "KafkaText", "KafkaWire",
        ]),
    shell(
        "Client/ClusterDiagnosis",
        [
            "BlockingAdmin", "HealthConditions", "KafkaConfig", "KafkaProtocol", "KafkaTLS",
            "KafkaText", "KafkaWire", "MartletClient", "MartletHTTPClient", "NIOCore", "NIOPosix",
            "NIOSSL", "NodeStatus",
        ]),
    core(
        "Client/ClusterFile", ["KafkaConfig", "KafkaSecurity", "KafkaText", "NodeStatus", "Yams"]),
    shell("Client/CommandBasics", ["KafkaTLS"]),
    shell(
        "Client/MartletClient",
        [
            "ClientCore", "CoreMetrics", "KafkaCredentials", "KafkaProtocol", "KafkaRecords",
            "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire", "Logging", "NIOCore", "NIOPosix",
            "NIOSSL", "NIOTLS", "ServiceLifecycle", "Tracing",
        ]),
    shell("Client/RecordDecoding", ["BlockingAdmin", "KafkaRecords", "KafkaText", "KafkaWire"]),
    shell("Client/SharedFetching", ["KafkaWire", "Logging", "MartletClient"]),
    shell("Streams/DiskStates", ["CMartletLMDB", "StreamsCore"]),
    shell(
        "Streams/MartletSchemas",
        [
            "ClientCore", "KafkaSASL", "KafkaText", "Logging", "MartletClient", "MartletHTTPClient",
            "MartletRegistryClient", "MartletTopology", "NIOCore", "SchemaLanguages", "StreamsCore",
        ]),
    shell(
        "Streams/MartletStreams",
        [
            "ClientCore", "CoreMetrics", "Hummingbird", "KafkaSASL", "KafkaTLS", "KafkaText",
            "KafkaWire", "Logging", "MartletClient", "MartletHTTPClient", "MartletHTTPServer",
            "MartletSchemas", "MartletSignals", "MartletTopology", "NIOCore", "ServiceLifecycle",
            "StreamsCore",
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
            "CJavaHost", "ClientCore", "CommandBasics", "ConnectCore", "ConnectWorkerCore",
            "Hummingbird", "KafkaConfig", "KafkaProtocol", "KafkaSecurity", "KafkaTLS", "KafkaText",
            "KafkaWire", "Logging", "MartletClient", "MartletHTTPClient", "MartletHTTPServer",
            "MartletRegistryClient", "MartletSignals", "NIOCore", "NIOSSL", "NodeStatus",
            "ServerTLS",
        ]),
    core("Connectors/MessagingWire", []),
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
    shell(
        "Connectors/JMSConnector",
        [
            "ConnectorNetwork", "KafkaTLS", "KafkaText", "KafkaWire", "MartletClient",
            "MartletConnect", "MessagingWire",
        ]),
    shell(
        "Connectors/MQTTConnector",
        [
            "ConnectorNetwork", "KafkaTLS", "KafkaWire", "Logging", "MartletClient",
            "MartletConnect", "MessagingWire",
        ]),
    shell(
        "Connectors/MySQLConnector",
        [
            "ChangeCapture", "ConnectCore", "ConnectWorkerCore", "ConnectorNetwork", "CryptoExtras",
            "KafkaConfig", "KafkaTLS", "KafkaText", "KafkaWire", "Logging", "MartletClient",
            "MartletConnect", "MySQLCore", "NIOSSL",
        ]),
    core(
        "Connectors/MySQLCore",
        ["CMartletCodecs", "CMartletZstd", "ConnectCore", "Crypto", "KafkaRecords", "KafkaText"]),
    shell(
        "Connectors/PostgresConnector",
        [
            "ChangeCapture", "ConnectCore", "ConnectWorkerCore", "ConnectorNetwork", "KafkaConfig",
            "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire", "Logging", "MartletConnect",
            "NIOSSL", "PostgresWire",
        ]),
    core("Connectors/PostgresWire", ["Crypto", "KafkaSASL", "KafkaSecurity", "KafkaText"]),
    shell(
        "Connectors/S3Connector",
        [
            "Crypto", "KafkaRecords", "KafkaText", "MartletConnect", "MartletHTTPClient",
            "MartletObjectStore", "MartletParquet", "NIOCore", "SchemaLanguages",
        ]),
    core(
        "Tables/IcebergOperations",
        ["Iceberg", "KafkaConfig", "KafkaText", "KafkaWire", "MartletParquet"]),
    core(
        "Tables/RowConversion",
        [
            "Iceberg", "IcebergOperations", "KafkaConfig", "KafkaRecords", "KafkaText", "KafkaWire",
            "MartletParquet", "SchemaLanguages",
        ]),
    shell(
        "Tables/TableCatalog",
        [
            "BlockingAdmin", "Iceberg", "IcebergOperations", "KafkaConfig", "KafkaProtocol",
            "KafkaRecords", "KafkaText", "KafkaWire", "Logging", "MartletClient", "StoreBackends",
            "Warehouse",
        ]),
    core(
        "Tables/TableComparison",
        [
            "Iceberg", "IcebergOperations", "KafkaConfig", "KafkaRecords", "KafkaText", "KafkaWire",
            "MartletParquet", "RowConversion", "TableWriterCore",
        ]),
    core(
        "Tables/TableWriterCore",
        [
            "Iceberg", "IcebergOperations", "KafkaConfig", "KafkaRecords", "KafkaText", "KafkaWire",
            "MartletParquet", "RowConversion",
        ]),
    shell(
        "Tables/TableWriterProcess",
        [
            "BlockingAdmin", "Iceberg", "IcebergOperations", "KafkaConfig", "KafkaProtocol",
            "KafkaRecords", "KafkaText", "KafkaWire", "Logging", "MartletClient",
            "MartletHTTPClient", "MartletRegistryClient", "NodeStatus", "RowConversion",
            "SchemaLanguages", "TableWriterCore",
        ]),
    shell(
        "Tables/Warehouse",
        [
            "Iceberg", "KafkaConfig", "KafkaCredentials", "KafkaSASL", "KafkaTLS", "KafkaText",
            "LogStorage", "MartletHTTPClient", "MartletObjectStore", "NIOCore", "NIOPosix",
            "ObjectStoreCore", "PosixFiles", "RemoteLog", "StoreBackends",
        ]),
    core("Gateway/ConsoleCore", ["ClientCore", "ConnectCore", "KafkaText", "SchemaLanguages"]),
    shell(
        "Gateway/MartletConsole",
        [
            "BlockingAdmin", "CConsolePage", "ClusterDiagnosis", "ConsoleCore", "Hummingbird",
            "KafkaConfig", "KafkaProtocol", "KafkaRecords", "KafkaSecurity", "KafkaTLS",
            "KafkaText", "KafkaWire", "Logging", "MartletClient", "MartletHTTPClient",
            "MartletRegistry", "NIOCore", "NodeStatus", "RESTCore", "Rebalancing", "RecordDecoding",
            "RegistryService", "SchemaLanguages", "SharedFetching",
        ]),
    shell(
        "Gateway/MartletGateway",
        [
            "BlockingAdmin", "ClientCore", "Crypto", "Hummingbird", "Iceberg", "KafkaProtocol",
            "KafkaSecurity", "KafkaTLS", "KafkaText", "KafkaWire", "ListeningSockets", "Logging",
            "MartletClient", "MartletConsole", "MartletHTTPServer", "MartletRegistry", "NIOCore",
            "NIOPosix", "RESTCore", "RegistryService", "SchemaLanguages", "ServerTLS",
            "SharedFetching", "TableCatalog",
        ]),
    core(
        "Gateway/RESTCore",
        [
            "ClientCore", "ConnectCore", "KafkaProtocol", "KafkaRecords", "KafkaSecurity",
            "KafkaText", "KafkaWire",
        ]),
    shell(
        "Gateway/RegistryService",
        [
            "Hummingbird", "KafkaConfig", "KafkaProtocol", "KafkaText", "KafkaWire", "Logging",
            "MartletClient", "MartletRegistry", "NIOCore", "NodeStatus", "SchemaLanguages",
        ]),
    core("Gateway/MartletRegistry", ["Crypto", "KafkaText", "NodeStatus", "SchemaLanguages"]),
    core(
        "Simulation/ClusterSimulator",
        [
            "BrokerCore", "BrokerMetrics", "ClientCore", "ClusterController", "ClusterPeers",
            "HeapModule", "KafkaConfig", "KafkaCoordinators", "KafkaProtocol", "KafkaRecords",
            "KafkaReplication", "KafkaWire", "LogStorage", "MetadataQuorum", "NodeStatus",
            "PartitionCells", "Rebalancing", "RemoteLog", "StreamsCore", "TieredStorage",
        ]),
    core(
        "Simulation/FuzzTargets",
        [
            "BrokerCore", "BrokerMetrics", "CertificateFormats", "ClientCore", "ClusterBalancer",
            "ClusterController", "ClusterFile", "ClusterPeers", "ConnectCore", "ConnectWorkerCore",
            "ConsoleCore",
            "Iceberg", "IcebergOperations", "KafkaConfig", "KafkaCoordinators", "KafkaProtocol",
            "KafkaRecords", "KafkaReplication", "KafkaSecurity", "KafkaText", "KafkaWire",
            "LogStorage", "MartletParquet", "MessagingWire", "MetadataQuorum", "MySQLCore",
            "NodeStatus", "ObjectStoreCore", "PostgresWire", "RESTCore", "RemoteLog",
            "ReplicaComparison", "RowConversion", "SchemaLanguages", "StreamsCore",
            "TableWriterCore",
        ]),
    core("Simulation/HistoryChecker", []),
    shell(
        "Tools/AdminTools",
        [
            "BlockingAdmin", "ClusterController", "ClusterFile", "ClusterLinks", "KafkaConfig",
            "KafkaCoordinators", "KafkaProtocol", "KafkaRecords", "KafkaSecurity", "KafkaText",
            "KafkaWire", "LogStorage", "MartletClient", "MetadataQuorum", "NodeStatus",
            "PosixFiles", "Rebalancing", "RemoteLog", "StorageCommand", "ToolSupport",
        ]),
    shell("Tools/CommandLineSupport", ["CommandBasics", "KafkaConfig", "KafkaText"]),
    shell(
        "Tools/ContainerImages",
        [
            "CommandLineSupport", "KafkaConfig", "KafkaText", "KafkaWire", "LogStorage",
            "PosixFiles", "StorageCommand",
        ]),
    shell(
        "Tools/MartletDoctor",
        ["ClusterDiagnosis", "MartletClient", "MartletHTTPClient", "ToolSupport"]),
    shell(
        "Tools/FileTools",
        [
            "AdminTools", "BlockingAdmin", "BrokerCore", "ClusterController", "Crypto",
            "HistoryChecker", "KafkaConfig", "KafkaProtocol", "KafkaRecords", "KafkaSecurity",
            "KafkaTLS", "KafkaText", "KafkaWire", "LogStorage", "MartletClient", "MetadataQuorum",
            "NodeStatus", "PosixFiles", "RecordDecoding", "RemoteLog", "StorageCommand",
            "StoreBackends", "SwiftASN1", "TieredStorage", "ToolSupport", "X509",
        ]),
    shell(
        "Tools/MartletCommands",
        [
            "AdminTools", "CProcessCalls", "ClientCore", "ElasticsearchConnector", "FileTools",
            "HTTPConnector", "JMSConnector", "KafkaConfig", "KafkaText",
            "ListeningSockets", "Logging", "MQTTConnector", "MartletClient", "MartletConnect",
            "MartletDoctor", "MartletGateway", "MySQLConnector", "NodeCommands",
            "NodeStatus", "PostgresConnector", "RecordTools", "S3Connector", "ServerTLS",
            "Supervision", "TableCatalog",
            "TableTools", "TableWriterProcess", "ToolSupport",
        ]),
    shell(
        "Tools/TableTools",
        [
            "BlockingAdmin", "ChangeCapture", "ClusterDiagnosis", "ConnectCore",
            "ConnectWorkerCore", "Iceberg", "IcebergOperations",
            "KafkaConfig", "KafkaRecords", "KafkaText", "Logging", "MartletClient",
            "MartletHTTPClient", "MartletRegistry", "MySQLConnector", "NodeCommands", "NodeStatus",
            "PostgresConnector", "RegistryService", "RowConversion", "SchemaLanguages",
            "TableCatalog", "TableComparison", "TableWriterCore", "TableWriterProcess",
            "ToolSupport",
        ]),
    shell(
        "Tools/NodeCommands",
        [
            "BrokerCore", "BrokerMetrics", "CProcessCalls", "CommandLineSupport", "ContainerImages",
            "KafkaConfig", "KafkaTLS", "KafkaText", "ListeningSockets", "Logging", "MartletServer",
            "MartletSignals", "NodeStatus", "PosixFiles", "StoreBackends", "Supervision",
        ]),
    shell(
        "Tools/RecordTools",
        [
            "ClientCore", "ClusterDiagnosis", "KafkaCoordinators", "KafkaProtocol", "KafkaRecords",
            "KafkaText", "KafkaWire", "MartletClient", "MartletDoctor", "RecordDecoding",
            "ToolSupport",
        ]),
    shell(
        "Tools/StorageCommand",
        [
            "ClusterController", "CommandLineSupport", "KafkaConfig", "KafkaProtocol",
            "KafkaSecurity", "KafkaText", "KafkaWire", "LogStorage", "MetadataQuorum", "PosixFiles",
        ]),
    shell(
        "Tools/Supervision",
        [
            "CProcessCalls", "CThreadCalls", "CommandLineSupport", "KafkaConfig", "KafkaTLS",
            "KafkaText", "KafkaWire", "ListeningSockets", "Logging", "MartletSignals", "NIOCore",
        ]),
    shell("Tools/ToolSupport", ["BlockingAdmin", "CommandLineSupport", "MartletClient"]),
    executable("Tools/martlet", ["MartletCommands"]),
    executable(
        "Tools/martlet-core",
        ["CommandLineSupport", "Logging", "NodeCommands", "StorageCommand", "Supervision"]),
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
        [
            "ClusterBalancer", "ClusterController", "KafkaProtocol", "KafkaWire", "MetadataQuorum",
            "NodeStatus",
        ]),
    program(
        "streams-load", "bench/StreamsLoad",
        ["ClientCore", "DiskStates", "KafkaWire", "MartletStreams", "StreamsCore"]),
]

let testTargets: [Target] = [
    support("TableTestSupport", ["Iceberg", "IcebergOperations", "KafkaWire", "MartletParquet"]),
    support("TestSupport", ["Logging"]),
    support("ToolTestSupport", ["KafkaProtocol", "KafkaWire", "ToolSupport"]),
    tests("Base/KafkaText", data: ["Golden"]),
    tests("Base/KafkaWire"),
    tests("Base/MartletSignals"),
    tests("Wire/HealthConditions", ["TestSupport"]),
    tests("Wire/KafkaConfig", ["TestSupport"]),
    tests("Wire/KafkaProtocol", data: ["Golden"]),
    tests("Wire/KafkaRecords", ["TestSupport"]),
    tests("Wire/RecordDigests"),
    tests("Formats/Iceberg", data: ["Golden"]),
    tests("Formats/MartletParquet"),
    tests("Formats/SchemaLanguages", data: ["Golden"]),
    tests("Network/CertificateFormats", data: ["Golden"]),
    tests("Network/KafkaConnection", ["KafkaSecurity"]),
    tests("Network/KafkaCredentials"),
    tests("Network/KafkaSecurity", data: ["Golden"]),
    tests("Network/KafkaTLS", ["NIOEmbedded", "ServerTLS", "TestSupport"], data: ["Golden"]),
    tests("Network/ObjectStoreCore"),
    tests("Network/MartletObjectStore", ["TestSupport"]),
    tests("Network/MartletRegistryClient"),
    tests("Network/MartletHTTPClient", ["TestSupport"]),
    tests(
        "Storage/LogStorage", ["PosixFiles"],
        data: ["Golden"]),
    tests("Storage/RemoteLog", ["TestSupport"], data: ["Aiven/Golden"]),
    tests("Storage/StoreBackends", ["NIOHTTP1", "NIOPosix"]),
    tests("Cluster/ClusterBalancer", ["TestSupport"], data: ["Golden"]),
    tests("Cluster/ClusterController", ["KafkaRecords", "TestSupport"]),
    tests("Cluster/ClusterLinks"),
    tests("Cluster/KafkaCoordinators", ["TestSupport"], data: ["Golden", "Transcripts"]),
    tests("Cluster/MetadataQuorum"),
    tests("Cluster/KafkaReplication"),
    tests(
        "Cluster/ReplicaComparison",
        data: ["Golden"]),
    tests("Cluster/SharePartitions"),
    tests("Broker/BrokerCore", ["ClientCore"], data: ["Cluster/Golden"]),
    tests("Broker/BrokerMetrics"),
    tests("Broker/MartletServer", ["NIOEmbedded", "TestSupport"], data: ["Golden"]),
    tests("Broker/MartletTesting", ["MartletClient"]),
    tests("Client/ClientCore", ["KafkaSecurity"]),
    tests("Client/ClusterDiagnosis", ["ToolTestSupport"]),
    tests(
        "Client/MartletClient",
        ["InMemoryTracing", "MartletTesting", "MetricsTestKit", "TestSupport"]),
    tests("Client/ClusterFile", ["KafkaWire"]),
    tests("Wire/Rebalancing"),
    tests("Client/RecordDecoding", ["TestSupport"]),
    tests("Client/SharedFetching", ["MartletTesting"]),
    tests("Streams/DiskStates", ["ClientCore", "KafkaWire"]),
    tests(
        "Streams/MartletStreams",
        [
            "DiskStates", "KafkaProtocol", "MartletTesting", "MetricsTestKit", "RegistryService",
            "TestSupport",
        ], data: ["Golden"]),
    tests("Streams/MartletTopology", ["TestSupport"]),
    tests(
        "Streams/StreamsCore", ["TestSupport"],
        data: ["Golden"]),
    tests(
        "Connect/ConnectCore", ["TestSupport"],
        data: ["Golden"]),
    tests("Connect/ConnectWorkerCore", ["TestSupport"], data: ["Golden"]),
    tests("Connect/MartletConnect", ["MartletTesting", "TestSupport"]),
    tests("Connectors/MessagingWire"),
    tests("Connectors/ChangeCapture", ["MartletTesting", "TestSupport"]),
    tests("Connectors/ConnectorNetwork"),
    tests("Connectors/ElasticsearchConnector", ["TestSupport"], data: ["Golden"]),
    tests("Connectors/HTTPConnector", ["Logging", "MartletTesting"]),
    tests("Connectors/JMSConnector"),
    tests("Connectors/MQTTConnector"),
    tests(
        "Connectors/MySQLConnector",
        data: ["Golden"]),
    tests("Connectors/MySQLCore", ["KafkaWire"], data: ["Golden"]),
    tests("Connectors/PostgresConnector", ["TestSupport"], data: ["Golden"]),
    tests("Connectors/PostgresWire"),
    tests(
        "Connectors/S3Connector", ["TestSupport"],
        data: ["Golden"]
    ),
    tests(
        "Tables/IcebergOperations", ["TableTestSupport"]
    ),
    tests("Tables/RowConversion"),
    tests("Tables/TableCatalog", data: ["Golden"]),
    tests("Tables/TableWriterCore", ["TableTestSupport"], data: ["Golden"]),
    tests("Tables/TableWriterProcess", data: ["Golden"]),
    tests("Tables/Warehouse", ["NIOHTTP1"]),
    tests("Gateway/ConsoleCore"),
    tests("Gateway/MartletConsole", ["MartletHTTPServer", "MartletTesting", "TestSupport"]),
    tests("Gateway/MartletGateway", ["MartletTesting", "TestSupport"]),
    tests("Gateway/RESTCore"),
    tests("Gateway/RegistryService", ["MartletHTTPServer", "MartletTesting", "TestSupport"]),
    tests("Gateway/MartletRegistry"),
    tests("Simulation/ClusterSimulator", data: ["Transcripts"]),
    tests("Simulation/FuzzTargets", ["TestSupport"], data: ["Corpus"]),
    tests("Simulation/HistoryChecker"),
    tests("Tools/AdminTools", ["ToolTestSupport"]),
    tests("Tools/ContainerImages", ["TestSupport", "ToolSupport", "ToolTestSupport"]),
    tests("Tools/FileTools", ["KafkaCoordinators", "TestSupport", "ToolTestSupport"]),
    tests("Tools/RecordTools", ["ToolTestSupport"]),
    tests(
        "Tools/ToolSupport",
        [
            "ClientCore", "KafkaProtocol", "KafkaRecords", "KafkaText", "KafkaWire",
            "ToolTestSupport",
        ]),
    tests(
        "Tools/MartletCommands",
        [
            "BrokerCore", "ClusterDiagnosis", "ConnectCore", "ConnectWorkerCore",
            "HealthConditions", "KafkaProtocol", "KafkaRecords", "MartletServer", "MartletStreams",
            "TestSupport",
            "ToolTestSupport",
        ], data: ["Golden"]),
    tests("Tools/protocolgen"),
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
        // The schema registry's formats, for a plain producer or consumer.
        .library(name: "MartletSchemas", targets: ["MartletSchemas"]),
        // Topologies and the test driver, without networking.
        .library(name: "MartletTopology", targets: ["MartletTopology"]),
        // Requires liblmdb-dev; MartletStreams alone does not.
        .library(name: "DiskStates", targets: ["DiskStates"]),
        // The library that `scripts/fuzz` links with libFuzzer.
        .library(name: "FuzzTargets", type: .static, targets: ["FuzzTargets"]),
    ],
    // There is only one trait, because SwiftPM passes several to the compiler in a random order,
    // and then rebuilds every module.
    traits: [
        .trait(
            name: "AddOns",
            description: "What MartletStreams, MartletConnect and the executable need."),
        .default(enabledTraits: ["AddOns"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio.git", from: "2.101.2"),
        // The binary gets the version whose private members ServerTLS was tested with (ADR 34).
        .package(
            url: "https://github.com/apple/swift-nio-ssl.git",
            "2.37.6"..<(Build.current == nil ? "3.0.0" : "2.37.7")),
        .package(url: "https://github.com/apple/swift-certificates.git", from: "1.21.1"),
        .package(url: "https://github.com/apple/swift-asn1.git", from: "1.7.4"),
        .package(url: "https://github.com/apple/swift-crypto.git", from: "4.5.2"),
        .package(url: "https://github.com/apple/swift-log.git", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics.git", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-collections.git", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing.git", from: "1.7.3"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift.git", from: "0.2.0"),
        // No library uses Yams, so an application may choose an older one.
        .package(
            url: "https://github.com/jpsim/Yams.git",
            (Build.current == nil ? "5.0.0" : "6.2.2")..<"7.0.0"),
        .package(
            url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.28.1",
            traits: []),
        .package(
            url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
    ],
    targets: swiftTargets + cTargets + programs + testTargets
)

// `make test-swift TARGET=LogStorage,KafkaReplication` declares only the test targets of those
// modules, because SwiftPM builds and links all declared ones together.
if let selection = Context.environment["MARTLET_TEST_TARGETS"], !selection.isEmpty {
    let selected = selection.split(separator: ",").map { "\($0)Tests" }
    package.targets.removeAll { $0.isTest && !selected.contains($0.name) }
}

/// Resolves module names to targets of this package or to products of its dependencies.
func dependencies(_ modules: [String]) -> [Target.Dependency] {
    let externalModules = [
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
    let packagesOfAddOns = ["hummingbird", "swift-certificates", "Yams"]
    return modules.map { module in
        guard let package = externalModules.first(where: { $0.value.contains(module) })?.key else {
            return .target(name: module)
        }
        return .product(
            name: module, package: package,
            condition: packagesOfAddOns.contains(package) ? .when(traits: ["AddOns"]) : nil)
    }
}

/// Returns whether release builds optimize a module.
func isOptimized(_ module: String) -> Bool {
    switch Build.current {
    // Races do not depend on optimization. Only the loops over bytes need it.
    case .tsan: ["KafkaRecords", "KafkaText", "KafkaWire"].contains(module)
    case .quick: !coldModules.contains(module) && !coldModulesOfCI.contains(module)
    case .standard, nil: !coldModules.contains(module)
    }
}

/// Returns the settings of every Swift target, plus the given experimental features.
func settings(isOptimized: Bool, _ features: [String] = []) -> [SwiftSetting] {
    // The unit tests use the objects of the binary.
    var flags = ["-enable-testing"]
    // By default, an unoptimized module is parsed twice: for its interface and for its code.
    if !isOptimized {
        flags += ["-Onone", "-assert-config", "Release", "-no-emit-module-separately-wmo"]
    }
    var settings: [SwiftSetting] = [
        .enableUpcomingFeature("ExistentialAny"),
        .unsafeFlags(flags, .when(configuration: .release)),
    ]
    // The new warnings of a later compiler must not stop a user's build.
    #if compiler(<6.4)
        if Build.current != nil { settings.append(.treatAllWarnings(as: .error)) }
    #endif
    return settings + features.map { .enableExperimentalFeature($0) }
}

func name(of path: String) -> String { String(path.drop { $0 != "/" }.dropFirst()) }

/// Returns a target without I/O, clocks or threads, in which every unsafe use is marked `unsafe`.
func core(_ path: String, _ imports: [String], features: [String] = []) -> Target {
    .target(
        name: name(of: path), dependencies: dependencies(imports), path: "Sources/\(path)",
        swiftSettings: settings(isOptimized: isOptimized(name(of: path)), ["Lifetimes"] + features)
            + [.strictMemorySafety()])
}

/// Returns a target that may perform I/O.
func shell(_ path: String, _ imports: [String]) -> Target {
    .target(
        name: name(of: path), dependencies: dependencies(imports), path: "Sources/\(path)",
        swiftSettings: settings(isOptimized: isOptimized(name(of: path))))
}

func executable(_ path: String, _ imports: [String]) -> Target {
    program(name(of: path), "Sources/\(path)", imports)
}

/// Returns an executable that contains Swift's libraries, unless tests import it or the sanitizer
/// must intercept their calls.
func program(_ name: String, _ path: String, _ imports: [String]) -> Target {
    // Testing exists only as a shared library, so modules are compiled for shared linking, and do
    // not name Foundation's own dependencies.
    let staticLibraries = [
        "-static-stdlib", "-lCoreFoundation", "-l_FoundationICU", "-l_FoundationCShims",
        "-l_FoundationCollections", "-lswiftSynchronization",
    ]
    let isStatic = name != "protocolgen" && Build.current != .tsan
    return .executableTarget(
        name: name, dependencies: dependencies(imports), path: path,
        swiftSettings: settings(isOptimized: isOptimized(name)),
        linkerSettings: isStatic
            ? [.unsafeFlags(staticLibraries, .when(platforms: [.linux], configuration: .release))]
            : [])
}

/// Returns the settings of tests, plus the given experimental features.
func testSettings(_ features: [String] = []) -> [SwiftSetting] {
    // Without the checks, the compiler rejects a span that is taken from a property of a class.
    // The frontend's flag overrides the Makefile's.
    settings(isOptimized: false, features)
        + [.unsafeFlags(["-Xfrontend", "-enforce-exclusivity=checked"])]
}

/// Returns a library that only tests import.
func support(_ name: String, _ imports: [String]) -> Target {
    .target(
        name: name, dependencies: dependencies(imports), path: "Tests/Support/\(name)",
        swiftSettings: testSettings())
}

/// Returns the test target of a module, which may also import that module and its imports. Tests
/// read their `data` directories by path.
@MainActor func tests(_ path: String, _ imports: [String] = [], data: [String] = []) -> Target {
    let module = swiftTargets.first { $0.name == name(of: path) }
    let inherited = module.map { [.target(name: $0.name)] + $0.dependencies } ?? []
    return .testTarget(
        name: "\(name(of: path))Tests", dependencies: inherited + dependencies(imports),
        path: "Tests/\(path)Tests", exclude: data, swiftSettings: testSettings(["Lifetimes"]))
}
