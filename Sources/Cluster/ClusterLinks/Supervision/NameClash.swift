import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus

/// A local topic that has the name of a selected one, but does not follow it.
///
/// Either topic may have the only copy of some records, so the advice depends on their histories.
struct NameClash {
    private let local: TopicImage
    private let source: SourceCluster.Topic
    /// The last link of the local topic, and that of the source's.
    private let old: LinkedTopic?
    private let upstream: LinkedTopic?
    private let sourceClusterID: String
    private let controller: Controller

    init(
        _ local: TopicImage, _ source: SourceCluster.Topic, upstream: LinkedTopic?,
        _ cluster: SourceCluster, _ controller: Controller
    ) {
        self.local = local
        self.source = source
        old = controller.image.linkState(of: local.name)
        self.upstream = upstream
        sourceClusterID = cluster.id
        self.controller = controller
    }

    /// Returns the state of the source's topic if that was promoted from the local one, and `nil`
    /// if the local one may follow provided that it is empty.
    ///
    /// - Parameter isOccupied: whether the local topic is known to have records.
    /// - Throws: a conflict, if the local topic may not follow.
    func resolve(for link: LinkSettings, isOccupied: Bool) throws(LinkFinding) -> LinkedTopic? {
        if controller.image.isLinked(local.name) {
            throw conflict("Link \(old?.link ?? "") already copies a topic with this name.")
        }
        guard let upstream, upstream.sourceClusterID == controller.settings.clusterID,
            upstream.sourceTopicID == local.id, upstream.generation > old?.generation ?? 0
        else {
            guard local.name == TopicName.schemas, old == nil, !isOccupied else {
                throw conflict(advice(isReverse: link.isReverse))
            }
            try checkPartitions("Delete it if it is empty, or set schemas=false.")
            return nil
        }
        guard link.isReverse else {
            throw conflict("The source's topic was promoted from this one. Use reverse.")
        }
        try checkPartitions(
            "Add them at the source with martlet topics --alter --topic \(local.name) --partitions "
                + "\(local.partitions.count). The link then sets their local records aside.")
        return upstream
    }

    private func checkPartitions(_ remedy: String) throws(LinkFinding) {
        guard local.partitions.count > source.partitions.count else { return }
        throw conflict(
            "The local topic has \(local.partitions.count) partitions, and the source's only "
                + "\(source.partitions.count). \(remedy)")
    }

    private func advice(isReverse: Bool) -> String {
        let exclusion =
            local.name == TopicName.schemas ? "Set schemas=false" : "Add it to topics.exclude"
        if let old, old.sourceClusterID == sourceClusterID, old.sourceTopicID == source.topicID {
            return "The local topic was promoted from the source's, and has the newer records, so "
                + "keep it. If the source should follow this cluster, the two addresses are "
                + "swapped: run reverse with the source as --bootstrap-server."
        }
        let ids = [source.topicID, upstream?.sourceTopicID ?? .zero]
        if old != nil || isReverse || ids.contains(local.id) {
            let origins = [("the source's topic", upstream), ("the local topic", old)].compactMap {
                name, state in
                state.map { " A link copied \(name) from cluster \($0.sourceClusterID)." }
            }
            return "A local topic has this name, and the source's was not promoted directly from "
                + "it, so their logs cannot be aligned.\(origins.joined()) The local topic "
                + "may have the only copy of some records. \(exclusion), or save those before you "
                + "remove it."
        }
        return local.name == TopicName.schemas
            ? "This cluster has its own schemas, whose IDs would clash with the source's. "
                + "Set schemas=false, unless no record here uses them. Only then delete the topic, "
                + "because their IDs would then name the source's schemas."
            : "A local topic has this name. Add it to topics.exclude, or delete it if you need "
                + "none of its records."
    }

    private func conflict(_ text: String) -> LinkFinding {
        LinkFinding(.conflict, local.name, text)
    }
}
