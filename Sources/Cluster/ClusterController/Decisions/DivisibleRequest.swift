import KafkaProtocol
import KafkaText
import KafkaWire

/// A request whose items succeed or fail independently, so that the controller can decide a large
/// one in slices and serve others in between.
package protocol DivisibleRequest: KafkaRequest {
    /// Returns the requests that together have the effect of this one, or `nil` if it must be
    /// decided as it is.
    func slices(for controller: Controller) -> [Self]?
    /// Appends the results of a slice to those of the earlier ones.
    static func merge(_ slice: Response, into response: inout Response)
}

extension Controller {
    /// The maximum number of topics, config resources or quota entities that one step decides.
    package static let maxItemsPerSlice = 128
    /// The number of partitions whose creation, deletion or election costs as much as one item.
    static let partitionsPerItem = 8
}

extension DivisibleRequest {
    /// Divides the list at `path`. Returns `nil` if it fits in one slice.
    ///
    /// - Parameters:
    ///   - key: identifies an item. Items with equal keys are all put in the last slice, where the
    ///     decision rejects them as duplicates.
    ///   - partitions: the number of partitions that an item affects.
    fileprivate func slices<Item, Key: Hashable>(
        of path: WritableKeyPath<Self, [Item]>, key: (Item) -> Key,
        partitions: (Item) -> Int = { _ in 0 }
    ) -> [Self]? {
        let items = self[keyPath: path]
        guard items.count > 1 else { return nil }
        let keys = items.map(key)
        let counts = Dictionary(keys.lazy.map { ($0, 1) }, uniquingKeysWith: +)
        var duplicates: [Item] = []
        var unique: [Item] = []
        for (item, key) in zip(items, keys) {
            if counts[key] == 1 { unique.append(item) } else { duplicates.append(item) }
        }
        var groups = unique.grouped { Controller.partitionsPerItem + max(0, partitions($0) - 1) }
        guard groups.count > 1 else { return nil }
        groups[groups.count - 1] += duplicates
        return groups.map {
            var slice = self
            slice[keyPath: path] = $0
            return slice
        }
    }
}

extension Array {
    /// Returns consecutive groups that each fit in a slice, or have only one element.
    ///
    /// - Parameter cost: an element's cost, in partitions.
    fileprivate func grouped(cost: (Element) -> Int) -> [[Element]] {
        var groups: [[Element]] = []
        var left = 0
        for element in self {
            let cost = cost(element)
            if groups.isEmpty || cost > left {
                groups.append([])
                left = Controller.maxItemsPerSlice * Controller.partitionsPerItem
            }
            groups[groups.count - 1].append(element)
            left = Swift.max(0, left - cost)
        }
        return groups
    }
}

extension CreateTopicsRequest: DivisibleRequest {
    package func slices(for controller: Controller) -> [Self]? {
        // The limit on partitions applies to the whole request, and a restore must be alone in it.
        guard controller.requestsTooManyPartitions(self) == nil,
            !topics.contains(where: { $0.configs.contains { $0.name == RestoredTopic.key } })
        else { return nil }
        return slices(
            of: \.topics, key: { UTF8Key($0.name) }, partitions: controller.partitionCount)
    }

    package static func merge(_ slice: Response, into response: inout Response) {
        response.topics += slice.topics
        response.throttleTimeMs = slice.throttleTimeMs
    }
}

extension DeleteTopicsRequest: DivisibleRequest {
    package func slices(for controller: Controller) -> [Self]? {
        let known = controller.image.topics
        var request = self
        request.topics += topicNames.map { .init(name: $0) }
        request.topicNames = []
        return request.slices(of: \.topics) { topic in
            // A topic may be listed by name and by id.
            (topic.name ?? known[topic.topicID]?.name).map { .name(UTF8Key($0)) }
                ?? TopicReference.unknown(topic.topicID)
        } partitions: { topic in
            (topic.name.map { known[$0] } ?? known[topic.topicID])?.partitions.count ?? 0
        }
    }

    private enum TopicReference: Hashable {
        case name(UTF8Key)
        case unknown(KafkaUUID)
    }

    package static func merge(_ slice: Response, into response: inout Response) {
        response.responses += slice.responses
        response.throttleTimeMs = slice.throttleTimeMs
    }
}

extension AlterConfigsRequest: DivisibleRequest {
    package func slices(for controller: Controller) -> [Self]? {
        slices(of: \.resources) { Controller.resource($0.resourceType, $0.resourceName) }
    }

    package static func merge(_ slice: Response, into response: inout Response) {
        response.responses += slice.responses
    }
}

extension IncrementalAlterConfigsRequest: DivisibleRequest {
    package func slices(for controller: Controller) -> [Self]? {
        // The steps of a link take effect together.
        guard !altersLinks else { return nil }
        return slices(of: \.resources) { Controller.resource($0.resourceType, $0.resourceName) }
    }

    package static func merge(_ slice: Response, into response: inout Response) {
        response.responses += slice.responses
    }
}

extension AlterClientQuotasRequest: DivisibleRequest {
    package func slices(for controller: Controller) -> [Self]? {
        slices(of: \.entries) { entry in
            ClientQuotaEntity(entry.entity.map { .init(type: $0.entityType, name: $0.entityName) })
        }
    }

    package static func merge(_ slice: Response, into response: inout Response) {
        response.entries += slice.entries
    }
}

extension ElectLeadersRequest: DivisibleRequest {
    package func slices(for controller: Controller) -> [Self]? {
        guard let election else { return nil }
        let targets = topicPartitions ?? controller.partitionsNeeding(election)
        return targets.grouped { $0.partitions.count }.map {
            var slice = self
            slice.topicPartitions = $0
            return slice
        }
    }

    package static func merge(_ slice: Response, into response: inout Response) {
        response.replicaElectionResults += slice.replicaElectionResults
        if response.errorCode == KafkaError.none.rawValue { response.errorCode = slice.errorCode }
    }
}
