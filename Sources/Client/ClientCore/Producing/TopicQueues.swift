import KafkaWire

/// The partition queues of one topic, and its sticky partition for records without a key.
final class TopicQueues {
    enum Stage {
        /// The topic's metadata is not requested. Its queues, if any, keep their sequence numbers.
        case forgotten
        /// The topic's metadata is requested but not known yet.
        case awaited
        /// The topic's partitions are known, so records can be appended.
        case open
    }

    let name: String
    var stage = Stage.forgotten
    /// When the last batch was created or the topic was last awaited; `nil` if it was requested
    /// since the last metadata refresh.
    var lastUsed: ClientInstant?
    private(set) var partitions: [PartitionQueue] = []
    var sticky = StickyPartition()
    private(set) var metadataVersion = -1
    private var topicID = KafkaUUID.zero

    init(name: String) { self.name = name }

    /// Applies new metadata: added partitions and leader changes.
    func follow(_ metadata: ClusterMetadata) {
        guard metadata.version != metadataVersion else { return }
        metadataVersion = metadata.version
        guard let topic = metadata.topics[name], topic.error == nil else {
            for queue in partitions { queue.leader = nil }
            return
        }
        if topic.id != topicID {
            topicID = topic.id
            dropPartitions(from: topic.partitions.count)
        }
        while partitions.count < topic.partitions.count {
            partitions.append(PartitionQueue(topic: name, partition: Int32(partitions.count)))
        }
        for (index, queue) in partitions.enumerated() {
            let known = topic.partitions.indices.contains(index) ? topic.partitions[index] : nil
            queue.leader = known.flatMap { $0.leader == .none ? nil : $0.leader }
            queue.topicID = topic.id
        }
    }

    /// Removes the partitions that the topic no longer has after being recreated.
    private func dropPartitions(from count: Int) {
        guard partitions.count > count else { return }
        for queue in partitions[count...] { queue.leader = nil }
        partitions.removeSubrange(count...)
        sticky = StickyPartition()
    }

    /// Whether all appended records have completed.
    var isEmpty: Bool { partitions.allSatisfy(\.isEmpty) }

    /// Returns the queue for a record, or `nil` if the `wanted` partition does not exist.
    func queue(
        for record: ProducerRecord, wanted: Int32?, _ settings: ProducerSettings,
        using random: inout SplitMix64
    ) -> PartitionQueue? {
        if let wanted {
            return partitions.indices.contains(Int(wanted)) ? partitions[Int(wanted)] : nil
        }
        let number =
            settings.partition(of: record.key, count: partitions.count) ?? sticky.current
            ?? chooseSticky(using: &random)
        return partitions[Int(number)]
    }

    private func chooseSticky(using random: inout SplitMix64) -> Int32 {
        let led = partitions.filter { $0.leader != nil }
        let candidates = led.isEmpty ? partitions : led
        return sticky.choose(
            from: candidates.map { ($0.partition, $0.queued) }, using: &random)
    }
}
