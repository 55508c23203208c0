import KafkaProtocol
import KafkaText
import KafkaWire

/// Tracks the metadata of the topics that the producer sends to.
extension ProducerCore {
    /// Returns a topic's queues, or `nil` until its partitions are known.
    @inline(__always)
    mutating func queues(of name: String) -> TopicQueues? {
        if let recent, recent.name.hasSameBytes(as: name) { return recent }
        recent = open(name)
        return recent
    }

    private mutating func open(_ name: String) -> TopicQueues? {
        if let topic = topics[name], topic.stage == .open { return topic }
        let topic = want(name)
        guard let known = network.metadata.topics[name], known.error == nil,
            !known.partitions.isEmpty
        else { return nil }
        topic.follow(network.metadata)
        topic.stage = .open
        return topic
    }

    /// Adds the topic to the metadata requests.
    @discardableResult
    mutating func want(_ name: String) -> TopicQueues {
        let topic = topics[name] ?? TopicQueues(name: name)
        topics[name] = topic
        topic.lastUsed = nil
        if topic.stage == .forgotten { topic.stage = .awaited }
        network.refresh.add(name)
        return topic
    }

    /// The topics that records are waiting for, and that the brokers report as unknown, sorted.
    package var missingTopics: [String] {
        let awaited = UTF8Set(waits.topics.map(\.topic))
        var missing: [String] = []
        for (name, topic) in topics
        where network.metadata.topics[name]?.error == .unknownTopicOrPartition {
            if awaited.contains(name) || !topic.isEmpty { missing.append(name) }
        }
        return missing.sortedByBytes()
    }

    /// Runs before a metadata refresh. Drops idle topics, and allows auto-creation only while a
    /// topic in use is missing. Otherwise a refresh would recreate deleted topics.
    mutating func forgetIdleTopics(_ now: ClientInstant) {
        guard network.refresh.isDue(now) else { return }
        let awaited = UTF8Set(waits.topics.map(\.topic))
        var idle: UTF8Set = []
        network.refresh.mayCreate = false
        for (name, topic) in topics where topic.stage != .forgotten {
            if awaited.contains(name) || !topic.isEmpty { topic.lastUsed = now }
            let lastUsed = topic.lastUsed ?? now
            topic.lastUsed = lastUsed
            let known = network.metadata.topics[name]
            let exists = known != nil && known?.error == nil
            // A topic that does not exist is requested repeatedly, so drop it after
            // `retry.backoff.max.ms` of disuse instead of `metadata.max.idle.ms`.
            let limit = exists ? settings.metadataMaxIdle : settings.network.retryBackoffMax
            if lastUsed + min(limit, settings.metadataMaxIdle) < now {
                idle.insert(name)
            } else if !exists {
                network.refresh.mayCreate = true
            }
        }
        forget(idle)
    }

    private mutating func forget(_ idle: UTF8Set) {
        guard !idle.isEmpty else { return }
        for name in idle {
            topics[name]?.stage = .forgotten
            if topics[name]?.partitions.isEmpty == true { topics[name] = nil }
        }
        if let recent, idle.contains(recent.name) { self.recent = nil }
        network.refresh.remove(idle)
        network.metadata.forget(idle)
    }
}
