import ClusterController
import KafkaProtocol
import KafkaWire
import RemoteLog
import TieredStorage

extension ReadOnlyTopic {
    /// Adds the partitions that this topic lacks, and records its source's id. Returns `false` if
    /// it is no longer a read-only topic.
    func bind(
        to sourceID: KafkaUUID, partitions: Int, on active: ActiveController,
        _ channel: ControllerChannel
    ) -> Bool {
        guard let current = active.image.topics[id],
            let text = active.image.configs[.topic(name)][SourceTopic.key]
        else { return false }
        if current.partitions.count < partitions {
            let request = CreatePartitionsRequest(topics: [
                .init(name: name, count: Int32(clamping: partitions), assignments: nil)
            ])
            channel.send(request) { [report = active.report] result in
                guard case .success(let response) = result, let first = response.results.first,
                    first.errorCode != KafkaError.none.rawValue
                else { return }
                let reason =
                    "its partition count cannot be raised to \(partitions): "
                    + (first.errorMessage ?? "error \(first.errorCode)")
                report(.source(.unusable(topic: name, reason: reason)))
            }
        }
        if SourceTopic(text).id == nil {
            let bound = SourceTopic(name: source.name, id: sourceID).description
            let record = ConfigRecord(
                resourceType: ConfigResourceType.topic.rawValue, resourceName: name,
                name: SourceTopic.key, value: bound)
            // A write failure surfaces through `ActiveController.fault`.
            if active.write([.configRecord(record)]) == .none {
                active.report(
                    .source(.resolved(topic: name, source: bound, partitions: partitions)))
            }
        }
        return true
    }
}
