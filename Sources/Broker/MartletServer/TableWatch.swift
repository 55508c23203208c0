import BrokerMetrics
import ClusterController
import NIOConcurrencyHelpers

/// The supervisor of a node's table writer, as the node sees it (ADR 68).
package protocol TableObserver: Sendable {
    /// Called whenever `Server.tables` may have changed, and never while no topic is a table. It
    /// runs on the controller's thread, so it must only signal another.
    func tablesMayHaveChanged()

    /// Returns the metrics of the node's tables, without waiting for the writer.
    func metrics() -> [MetricFamily]
}

/// Holds the node's `TableObserver`, which is attached after the node has started.
struct TableWatch: Sendable {
    private let observer = NIOLockedValueBox<(any TableObserver)?>(nil)

    func attach(_ new: any TableObserver) { observer.withLockedValue { $0 = new } }

    func imageChanged(from old: MetadataImage, to new: MetadataImage) {
        if old.configs.tableTopics.isEmpty, new.configs.tableTopics.isEmpty { return }
        observer.withLockedValue { $0 }?.tablesMayHaveChanged()
    }

    func metrics() -> [MetricFamily] { observer.withLockedValue { $0 }?.metrics() ?? [] }
}
