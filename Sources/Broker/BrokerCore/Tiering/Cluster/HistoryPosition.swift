import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import MetadataQuorum
import RemoteLog

/// A node's position in the history of the committed metadata (ADR 52).
struct HistoryPosition: Sendable {
    /// Whether the metadata is known to be newer than this process. Until then, it may be that of
    /// a rolled-back disk whose term has yet to be closed.
    fileprivate(set) var isCurrent = false
    /// The offset of the last metadata record that this process has applied.
    private(set) var lastRecord: Int64 = 0
    /// Whether this controller started from a clean shutdown in an open term, so that its disk is
    /// not a copy of a running node's.
    fileprivate(set) var wasStopped = false
    /// An offset above all applied metadata records, including those of a snapshot.
    fileprivate var end: Int64 = 0
    /// The offset of the record after which a view must be published.
    fileprivate var awaited: Int64?

    /// Records a committed batch.
    mutating func apply(_ batch: MetadataBatch) {
        guard !batch.records.isEmpty else { return }
        lastRecord = batch.lastOffset.rawValue
        end = lastRecord + 1
    }

    /// Records an installed snapshot.
    mutating func install(upTo offset: Offset) { end = offset.rawValue }
}

/// The configs in which the metadata keeps the state of the remote store.
struct StoreConfigs: Equatable, Sendable {
    private let ownerText: String?
    private let historyText: String?

    init(_ image: MetadataImage, applying records: [MetadataRecord] = []) {
        let configs = image.configs[.allBrokers].applying(records, of: .allBrokers)
        (ownerText, historyText) = (configs[OwnerConfig.key], configs[HistoryConfig.key])
    }

    var owner: OwnerConfig? { ownerText.flatMap { OwnerConfig($0) } }
    /// `nil` whenever `owner` is.
    var history: HistoryConfig? { owner.map { .stored(historyText, of: $0.token) } }
}

extension NodeController {
    /// Returns the first records of a new active controller. Unless it has followed a running one,
    /// they close the term before any leader epoch can be issued a second time.
    func closingHistory(after records: [MetadataRecord]) -> [MetadataRecord] {
        guard environment.stores.own != nil, !history.isCurrent else { return records }
        guard var config = StoreConfigs(controller.image, applying: records).history,
            config.closed == nil
        else { return records }
        history.wasStopped = lifecycle.previousEpoch >= 0
        config.closed = history.end..<quorum.endOffset.rawValue
        return records + [config.record]
    }

    /// Publishes a view if the committed records have made `history` current, or were awaited.
    func updateHistory() {
        guard environment.stores.own != nil else { return }
        if let awaited = history.awaited, history.lastRecord >= awaited {
            history.awaited = nil
            publish()
        }
        guard !history.isCurrent else { return }
        let (image, node) = (controller.image, options.nodeID.rawValue)
        history.isCurrent =
            image.brokers[node]?.incarnationID == lifecycle.incarnationID
            || image.controllers[node]?.incarnationID == registration.incarnationID
            || active.map { StoreConfigs($0.image) } == StoreConfigs(image)
        if history.isCurrent { publish() }
    }

    /// Appends records if this node is the active controller and the configs are still `expected`.
    /// A view follows their commit.
    func commit(_ records: [MetadataRecord], ifStill expected: StoreConfigs) {
        guard let active, failure == nil, StoreConfigs(active.image) == expected else { return }
        history.awaited = active.endOffset.rawValue
        // A write failure surfaces through `ActiveController.fault`.
        _ = active.write(records)
        settle()
    }
}

extension TieringContext {
    /// Runs `NodeController.commit`.
    func commit(_ records: [MetadataRecord], ifStill expected: StoreConfigs) {
        effects.controllerJobs.append { $0.commit(records, ifStill: expected) }
    }
}
