import BlockingAdmin
import KafkaText
import MartletClient

/// Queries the brokers' HTTP listeners for the time at which a partition's high watermark passed an
/// offset.
package enum LogTimeQuery {
    /// Returns when the high watermark passed `offset`, in milliseconds since 1970, if any broker
    /// knows.
    ///
    /// - Parameters:
    ///   - listeners: HTTP addresses by broker ID, which override the configured ones.
    ///   - failed: called with the ID of each broker that cannot be queried, and the reason.
    package static func readableSince(
        _ partition: TopicPartition, offset: Int64, cluster: AdminSession,
        listeners: [Int32: BrokerAddress], failed: (Int32, String) -> Void
    ) -> Int64? {
        guard let found = try? cluster.call({ try await $0.describeCluster() }) else { return nil }
        let session = TolerantSession(cluster)
        let brokers = BrokerQueries(session: session, clusterID: found.clusterID)
            .brokers(found.nodes).filter { $0.reachability == .reachable }
        let path = "/log-time/\(partition.topic)/\(partition.partition)/\(offset)"
        let texts = session.each(brokers) { broker, _ -> Result<String, QueryError> in
            do throws(QueryError) {
                let address =
                    if let known = listeners[broker.id] { known } else {
                        try NodeMetrics.listener(of: broker)
                    }
                return .success(try await MetricsQuery.text(address, path))
            } catch { return .failure(error) }
        }
        for (broker, text) in zip(brokers, texts) {
            switch text {
            case .success(let text):
                let response: JSONValue
                do { response = try JSONValue(parsingDocument: text) } catch {
                    failed(broker.id, "the response to \(path) is not valid JSON: \(error)")
                    continue
                }
                // The port may belong to another node on the same machine.
                guard response["clusterId"]?.string == found.clusterID else { continue }
                if let time = response["readableSinceMs"]?.int64 { return time }
            case .failure(let error): failed(broker.id, error.reason)
            }
        }
        return nil
    }
}
