import KafkaWire
import LogStorage
import NodeStatus

/// Knows how long the source keeps a partition's tombstones. The copy's own configs do not show
/// that after an outage, because they may be copied later than the records.
struct TombstoneLifetime {
    /// The source's lowest `delete.retention.ms` since the copy was complete, if it was compacted.
    private var lowestMs: Int64?
    /// The failure of the last request for the source's configs, if a later one may succeed.
    private(set) var failure: LinkFinding?

    /// The configs that `note` needs.
    static let keys = ["cleanup.policy", "delete.retention.ms"]

    mutating func note(_ result: Result<SourceConfigs, LinkFinding>) {
        failure = nil
        switch result {
        case .failure(let error): if error.kind == .unavailable { failure = error }
        case .success(let configs):
            guard let ms = configs.tombstoneLifetimeMs else { return }
            lowestMs = min(lowestMs ?? .max, ms)
        }
    }

    /// Returns whether the source may have removed a tombstone that is at most `ageMs` old.
    func isExceeded(by ageMs: Int64, local config: LogConfig) -> Bool {
        ageMs > lowestMs ?? .max || config.compact && ageMs > config.deleteRetentionMs
    }
}
