import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import MetadataQuorum

/// The committed metadata, which partitions and views follow (ADR 8).
final class CommittedMetadata {
    /// Receives each change once `image` includes it, with the previous image.
    typealias Observer = (MetadataDelta, _ before: MetadataImage) -> Void

    /// The image after a sequence of records, and their delta.
    private struct Run {
        var image: MetadataImage
        var delta = MetadataDelta()
    }

    private let context: NodeContext
    /// The image, with this node's settings.
    private(set) var controller: Controller
    /// The end offset (exclusive) of the records that have been applied.
    private(set) var end = Offset.zero
    /// A metadata transaction whose end is not committed yet.
    private var openTransaction: Run?

    init(_ context: NodeContext, settings: ControllerSettings) {
        self.context = context
        controller = Controller(image: .empty, settings: settings)
    }

    var image: MetadataImage { controller.image }
    /// The offset of the last record that has been applied; -1 if there is none.
    var lastOffset: Offset { Offset(end.rawValue - 1) }
    var hasOpenTransaction: Bool { openTransaction != nil }
    /// The image after all committed records, including those of an open transaction.
    var replayedImage: MetadataImage { openTransaction?.image ?? image }

    // MARK: Changes

    /// Applies committed batches. Batches that this controller did not write are applied together,
    /// as one change.
    ///
    /// - Parameter prepare: called before each batch. Returns the batch's result if the active
    ///   controller has computed it already.
    /// - Returns: whether `image` now includes the last batch.
    /// - Throws: if a record cannot be applied, which is fatal for the node.
    func apply(
        _ batches: [MetadataBatch], prepare: (MetadataBatch) -> ActiveController.Change?,
        observer: Observer
    ) throws(NodeError) -> Bool {
        var run = openTransaction ?? Run(image: image)
        openTransaction = nil
        for batch in batches {
            if let change = prepare(batch), !run.image.isInTransaction,
                !change.image.isInTransaction
            {
                adopt(run, upTo: batch.baseOffset, observer)
                run = Run(image: change.image, delta: change.delta)
                adopt(run, upTo: batch.lastOffset + 1, observer)
                run = Run(image: change.image)
                continue
            }
            do throws(ReplayError) {
                try run.image.replay(batch.records, noting: &run.delta)
            } catch {
                throw NodeError(
                    "the metadata log is inconsistent: cannot apply the batch at offset "
                        + "\(batch.baseOffset): \(error)")
            }
        }
        guard let last = batches.last else { return false }
        guard !run.image.isInTransaction else {
            // A metadata transaction must stay invisible until it ends.
            openTransaction = run
            return false
        }
        adopt(run, upTo: last.lastOffset + 1, observer)
        return true
    }

    /// Replaces all metadata with the contents of a snapshot.
    ///
    /// - Throws: if a record cannot be applied, which is fatal for the node.
    func install(_ contents: SnapshotContents, upTo end: Offset, observer: Observer)
        throws(NodeError)
    {
        var loaded = MetadataImage.empty
        do throws(ReplayError) {
            try loaded.replay(contents.records)
        } catch {
            throw NodeError("the metadata snapshot at offset \(end) is inconsistent: \(error)")
        }
        openTransaction = nil
        self.end = end
        let delta = MetadataDelta(from: image, to: loaded)
        adopt(Run(image: loaded, delta: delta), upTo: end, observer)
    }

    private func adopt(_ run: Run, upTo offset: Offset, _ observer: Observer) {
        let before = image
        controller.image = run.image
        end = max(end, offset)
        observer(run.delta, before)
    }

    /// Builds the image's indexes that only an active controller needs.
    func indexForDecisions() { controller.indexForDecisions() }

    // MARK: This node

    /// This broker's registration in the image.
    var ownRegistration: BrokerRegistration? { image.brokers[context.nodeID] }

    /// Returns whether the image has a replica of the partition on this node.
    func isAssignedHere(_ topicID: KafkaUUID, _ partition: Int32) -> Bool {
        image.topics[topicID]?[partition]?.hasReplica(on: context.nodeID) == true
    }

    /// The features that this node supports, in name order.
    var supportedFeatures: [(name: String, min: Int16, max: Int16)] {
        controller.settings.supportedFeatures.sorted { $0.key < $1.key }.map {
            ($0.key, $0.value.min, $0.value.max)
        }
    }

    /// The features in this node's registrations. Clients see only `supportedFeatures`.
    var registeredFeatures: [(name: String, min: Int16, max: Int16)] {
        let stores = context.environment.stores
        var names = [SupportedFeatures.shareExtensions, SupportedFeatures.longPolls]
        names.append(SupportedFeatures.logReports)
        names.append(SupportedFeatures.verifiedReductions)
        if context.options.durability == .flushed { names.append(SupportedFeatures.flushed) }
        if stores.own != nil {
            names += [SupportedFeatures.tieredStorage, SupportedFeatures.recoveryPoints]
            names += [RestoredTopic.feature, SupportedFeatures.deferredDeletions]
        }
        if stores.source != nil { names.append(SupportedFeatures.remoteSource) }
        names += [SupportedFeatures.withdrawals, SupportedFeatures.links]
        names += [SupportedFeatures.linkVerdicts, SupportedFeatures.balancer]
        if context.options.writesTables { names.append(SupportedFeatures.tableWriter) }
        return supportedFeatures + controller.internalTopicFeatures + names.map { ($0, 0, 1) }
    }

    /// Returns this node's dynamic security configs after the uncommitted `records`.
    func securityConfigs(after records: [MetadataRecord]) -> DynamicSecurityConfigs {
        func configs(of resource: ConfigResource) -> ConfigSet {
            replayedImage.configs[resource].applying(records, of: resource)
        }
        return DynamicSecurityConfigs(
            own: configs(of: .broker(context.nodeID)), defaults: configs(of: .allBrokers),
            file: controller.settings.staticConfigs)
    }
}
