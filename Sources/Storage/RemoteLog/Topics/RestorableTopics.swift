import KafkaWire

extension StoreSurvey {
    /// Returns the stored topics with this name, except those whose objects are being removed and
    /// the results of unfinished restores.
    package func restorableTopics(named name: String) -> [Topic] {
        sortedTopics.filter { topic in
            guard topic.name == name else { return false }
            let retained = objects.retained[topic.id] ?? RetainedTopic()
            if topic.state == .deleted { return retained.graceMs ?? 0 > 0 }
            return topic.isLive || retained.pendings.isEmpty
        }
    }

    /// Returns whether a topic with this name was deleted, but the controller has not yet recorded
    /// whether it is retained. A recovery point can show the deletion before that.
    ///
    /// - Parameter live: The IDs of the cluster's topics.
    package func awaitsDeletion(ofTopic name: String, live: Set<KafkaUUID>) -> Bool {
        topics.values.contains { topic in
            guard topic.name == name, !live.contains(topic.id) else { return false }
            guard topic.state == .deleted else { return topic.isLive }
            return objects.retained[topic.id]?.graceMs == nil
                && !objects.deletions.contains { $0.topicID == topic.id }
        }
    }
}
