import MartletClient
import ToolSupport

extension ShareConsumer {
    /// Creates a consumer that acquires records as Java's does in Kafka's tools: whole batches,
    /// and only when it polls.
    ///
    /// - Parameters:
    ///   - properties: the settings under Kafka's names, which may override that.
    ///   - clientID: applies unless the properties specify one.
    convenience init(
        toolProperties properties: [String: String], topic: String, clientID: String,
        prefetches: Bool = false
    ) throws {
        var settings = ShareConsumerSettings(network: .init(bootstrap: []), groupID: "")
        settings.network.clientID = clientID
        settings.acquireMode = .batchOptimized
        settings.prefetches = prefetches
        try settings.apply(properties)
        // The tools acknowledge every record themselves.
        settings.acknowledgementMode = .explicit
        try self.init(settings, topics: [topic])
    }

    /// Blocks until there are deliveries, or for 100 ms.
    func pollBriefly() throws(ClientError) -> [ShareDelivery] {
        try blocking { () async throws(ClientError) in
            try await self.poll(timeout: .milliseconds(100))
        }
    }
}
