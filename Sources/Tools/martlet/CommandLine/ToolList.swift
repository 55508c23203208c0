/// All tools, in the order of the help.
enum ToolList {
    static let all: [any Tool.Type] = [
        ServerTool.self, StorageTool.self, TopicsTool.self, ConfigsTool.self,
        ConsoleProducerTool.self, ConsoleConsumerTool.self, ConsumerGroupsTool.self,
        GroupsTool.self, StreamsGroupsTool.self, ApplicationResetTool.self, TransactionsTool.self,
        ReassignPartitionsTool.self,
        RebalanceTool.self, SecureTool.self, ACLsTool.self, DelegationTokensTool.self,
        ClientMetricsTool.self, LeaderElectionTool.self, GetOffsetsTool.self,
        DeleteRecordsTool.self,
        LogDirsTool.self, ReplicaVerificationTool.self, DoctorTool.self, TraceTool.self,
        DumpLogTool.self, ClusterTool.self, MetadataQuorumTool.self,
        MetadataShellTool.self, FeaturesTool.self,
        BrokerAPIVersionsTool.self,
        ProducerPerformanceTool.self, ConsumerPerformanceTool.self, CheckHistoryTool.self,
        ConnectStandaloneTool.self, ConnectDistributedTool.self, ConnectMirrorMakerTool.self,
        ConnectTool.self, GatewayTool.self,
    ]

    /// The link names under which the binary runs a single tool: `kafka-topics`, `kafka-topics.sh`,
    /// ...
    static var linkNames: [String] {
        all.flatMap { tool in tool.kafkaNames.flatMap { [$0, $0 + ".sh"] } }
    }

    /// Returns the tool for a link name.
    static func linked(_ name: String) -> (any Tool.Type)? {
        linkNames.contains(name) ? named(name) : nil
    }

    /// Returns the tool with this subcommand or Kafka name, with or without `.sh`.
    static func named(_ name: String) -> (any Tool.Type)? {
        let plain = name.hasSuffix(".sh") ? String(name.dropLast(3)) : name
        return all.first { $0.name == plain || $0.kafkaNames.contains(plain) }
    }
}
