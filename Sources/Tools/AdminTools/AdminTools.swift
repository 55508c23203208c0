import ToolSupport

extension ToolGroup {
    /// The tools that administer a running cluster.
    package static let admin = ToolGroup(
        "Administer a cluster",
        [
            TopicsTool.self, ConfigsTool.self, ConsumerGroupsTool.self, GroupsTool.self,
            ShareGroupsTool.self, StreamsGroupsTool.self, ApplicationResetTool.self,
            TransactionsTool.self,
            ReassignPartitionsTool.self, RebalanceTool.self, ACLsTool.self,
            DelegationTokensTool.self, ClientMetricsTool.self, LeaderElectionTool.self,
            GetOffsetsTool.self, DeleteRecordsTool.self, LogDirsTool.self, ClusterTool.self,
            MetadataQuorumTool.self, FeaturesTool.self, BrokerAPIVersionsTool.self, ScrubTool.self,
        ])
}

extension ParsedOptions {
    /// Throws if an option in `allowed` is given, but `action` is not among the actions listed for
    /// it.
    func check(_ action: String, allows allowed: [(String, [String])]) throws(Failure) {
        for (option, actions) in allowed where has(option) && !actions.contains(action) {
            throw .usage("Option \(option) can't be used with option \(action).")
        }
    }
}
