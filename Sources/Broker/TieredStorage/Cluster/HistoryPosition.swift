import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import MetadataQuorum
import RemoteLog

/// A node's position in the history of the committed metadata (ADR 52).
package struct HistoryPosition: Sendable {
    /// Whether the metadata is known to be newer than this process. Until then, it may be that of
    /// a rolled-back disk whose term has yet to be closed.
    package var isCurrent = false
    /// The offset of the last metadata record that this process has applied.
    package private(set) var lastRecord: Int64 = 0
    /// Whether this controller started from a clean shutdown in an open term, so that its disk is
    /// not a copy of a running node's.
    package var wasStopped = false
    /// An offset above all applied metadata records, including those of a snapshot.
    package var end: Int64 = 0
    /// The offset of the record after which a view must be published.
    package var awaited: Int64?

    package init() {}

    /// Records a committed batch.
    package mutating func apply(_ batch: MetadataBatch) {
        guard !batch.records.isEmpty else { return }
        lastRecord = batch.lastOffset.rawValue
        end = lastRecord + 1
    }

    /// Records an installed snapshot.
    package mutating func install(upTo offset: Offset) { end = offset.rawValue }
}

/// The configs in which the metadata keeps the state of the remote store.
package struct StoreConfigs: Equatable, Sendable {
    private let ownerText: String?
    private let historyText: String?

    package init(_ image: MetadataImage, applying records: [MetadataRecord] = []) {
        let configs = image.configs[.allBrokers].applying(records, of: .allBrokers)
        ownerText = configs[OwnerConfig.key]
        historyText = configs[HistoryConfig.key]
    }

    var owner: OwnerConfig? { ownerText.flatMap { OwnerConfig($0) } }
    /// `nil` whenever `owner` is.
    package var history: HistoryConfig? { owner.map { .stored(historyText, of: $0.token) } }
}

extension TieringContext {
    /// Runs `NodeController.commit`.
    func commit(_ records: [MetadataRecord], ifStill expected: StoreConfigs) {
        effects.controllerJobs.append { $0.commit(records, ifStill: expected) }
    }
}
