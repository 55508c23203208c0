import BlockingAdmin
import KafkaText
import KafkaWire
import NodeStatus

extension ClusterSnapshot {
    /// A share group.
    struct ShareGroup {
        var id: String
        /// The topics that it has been assigned.
        var topics: [String] = []
        /// The group's configs, by key.
        var settings: [String: String] = [:]
        /// The state of the partitions whose leaders report one.
        var statuses: [TopicPartition: SharePartitionStatus] = [:]

        /// The name of its dead-letter topic, if it has one.
        var deadLetterTopic: String? {
            settings["errors.deadletterqueue.topic.name"].flatMap { $0.isEmpty ? nil : $0 }
        }

        /// The longest time in milliseconds for which delays and retries can keep a record waiting.
        fileprivate var longestWait: Int64 {
            func number(_ key: String) -> Double? { settings[key].flatMap { Double($0) } }
            var wait = max(
                number("martlet.share.delay.ms") ?? 0, number("martlet.share.delay.max.ms") ?? 0)
            var backoff = number("martlet.share.retry.backoff.ms") ?? 0
            let deliveries = settings["share.delivery.count.limit"].flatMap { Int($0) } ?? 5
            for _ in 1..<min(max(1, deliveries), 100) {
                wait += min(backoff, number("martlet.share.retry.backoff.max.ms") ?? 300_000)
                backoff *= number("martlet.share.retry.backoff.multiplier") ?? 2
            }
            return Int64(exactly: wait.rounded()) ?? .max
        }
    }
}

/// Checks of share groups.
extension ClusterSnapshot {
    func blockedQueues() -> [Finding] {
        let earlierGroups = UTF8Dictionary((before?.shareGroups ?? []).map { ($0.id, $0) })
        return now.shareGroups.flatMap { group in
            let earlier = earlierGroups[group.id]
            return group.statuses.sorted { $0.key < $1.key }.compactMap { id, status -> Finding? in
                guard Self.isStuck(status), let blockage = status.blockage,
                    earlier?.statuses[id]?.startOffset == status.startOffset
                else { return nil }
                return Finding(
                    subject: "share group \(group.id)", cause: "in \(id), \(blockage)",
                    effect: status.limit == nil
                        ? "later records with the same key are not delivered until it is finished"
                        : "no further records of the partition are delivered until it is finished",
                    remedy: Self.remedy(for: status, in: group.id),
                    command: "martlet console-consumer --topic \(id.topic) --partition "
                        + "\(id.partition) --offset \(status.startOffset) --max-messages 1 "
                        + "--formatter-property print.key=true \(connection)")
            }
        }
    }

    private static func remedy(for status: SharePartitionStatus, in group: String) -> String {
        // No config raises the limit of stored ranges.
        let advice =
            status.oldestState != .delayed
            ? "inspect the record, and fix its consumer or let it reject the record"
            : (status.limit == .storedRanges ? "add partitions" : "raise the limit")
                + ", or move long delays to a topic of their own"
        return "\(advice); martlet share-groups --group \(Formatting.quoted(group)) --skip-record "
            + "\(status.topic):\(status.partition):\(status.startOffset) skips the record"
            + (status.oldestState == .acquired ? "" : ", and --retry-record ends its wait")
    }

    /// Returns whether a partition's oldest record holds up others, and has failed or is old.
    static func isStuck(_ status: SharePartitionStatus) -> Bool {
        guard status.blockedByKey > 0 || status.limit != nil else { return false }
        switch status.oldestState {
        case .backoff: return true
        case .acquired: return status.oldestDeliveryCount > 1 || status.oldestAgeMs >= 60_000
        case .delayed: return status.limit != nil
        case .ready, .deadLetter, nil: return false
        }
    }

    func unusableDeadLetterTopics() -> [Finding] {
        now.shareGroups.compactMap { group in
            guard let name = group.deadLetterTopic else { return nil }
            let reported = group.statuses.sorted { $0.key < $1.key }.lazy
                .compactMap(\.value.deadLetterError).first
            let failure = reported.map {
                (
                    ": \($0)", "correct the topic, or remove it from the group's configs",
                    String?.none
                )
            }
            guard let (cause, remedy, command) = problem(ofDeadLetterTopic: name) ?? failure
            else { return nil }
            return Finding(
                subject: "share group \(group.id)",
                cause: "its dead-letter topic \(name) cannot be used\(cause)",
                remedy: remedy, command: command.map { "martlet \($0) \(connection)" })
        }
    }

    /// Returns why a topic cannot take dead letters, the remedy and its command.
    private func problem(ofDeadLetterTopic name: String) -> (String, String, String?)? {
        func setting(_ key: String) -> String? {
            reachableBrokers.lazy.compactMap { $0.settings["errors.deadletterqueue.\(key)"] }.first
        }
        let quoted = Formatting.quoted(name)
        let enabling = "errors.deadletterqueue.group.enable"
        if let prefix = setting("topic.name.prefix"), !name.hasPrefix(prefix) {
            return (
                ", because its name does not start with '\(prefix)'",
                "choose a topic whose name starts with errors.deadletterqueue.topic.name.prefix",
                nil
            )
        }
        guard now.partitions[TopicPartition(topic: name, partition: 0)] != nil else {
            guard setting("auto.create.topics.enable") != "true" else { return nil }
            return (
                ", because it does not exist", "create the topic",
                "topics --create --topic \(quoted) --config \(enabling)=true"
            )
        }
        guard topics[name]?.takesDeadLetters == false else { return nil }
        return (
            ", because its \(enabling) is false", "enable dead letters for the topic",
            "configs --alter --entity-type topics --entity-name \(quoted) --add-config "
                + "\(enabling)=true"
        )
    }

    func delaysNearRetention() -> [Finding] {
        now.shareGroups.flatMap { group in
            let wait = group.longestWait
            return group.topics.compactMap { topic -> Finding? in
                guard let retention = topics[topic]?.retentionMs, wait > 0,
                    wait >= retention / 5 * 4
                else { return nil }
                return Finding(
                    subject: "share group \(group.id)",
                    cause: "its delays and retries can keep a record waiting for "
                        + "\(Formatting.duration(wait)), and topic \(topic) retains records for "
                        + Formatting.duration(retention),
                    command: "martlet configs --alter --entity-type topics --entity-name \(topic) "
                        + "--add-config retention.ms=\(wait.saturatingProduct(2)) \(connection)")
            }
        }
    }
}
