import ToolSupport

extension ToolGroup {
    /// The tools that produce, consume and inspect records.
    package static let records = ToolGroup(
        "Produce, consume and inspect records",
        [
            ConsoleProducerTool.self, ConsoleConsumerTool.self, ConsoleShareConsumerTool.self,
            ProducerPerformanceTool.self, ConsumerPerformanceTool.self,
            ShareConsumerPerformanceTool.self, EndToEndLatencyTool.self,
            VerifiableProducerTool.self, VerifiableConsumerTool.self,
            VerifiableShareConsumerTool.self, ReplicaVerificationTool.self, TraceTool.self,
        ])
}
