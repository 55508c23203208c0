import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus

extension Controller {
    /// Handles an IncrementalAlterConfigs request for links. Each resource holds one link's
    /// settings and `LinkCommand`, or one `LinkStep`. It succeeds or fails atomically, and sees the
    /// changes of the resources before it.
    ///
    /// Errors: CLUSTER_AUTHORIZATION_FAILED, INVALID_CONFIG, RESOURCE_NOT_FOUND for an unknown
    /// link, DUPLICATE_RESOURCE, UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST for a command that the
    /// state does not allow, INVALID_UPDATE_VERSION for an outdated step, and those of
    /// CreateTopics.
    package func alterLinks(
        _ request: IncrementalAlterConfigsRequest, context: DecisionContext,
        using random: inout SplitMix64
    ) -> Decision<IncrementalAlterConfigsResponse> {
        var decision = Decision(IncrementalAlterConfigsResponse())
        var current = self
        var links = ConfiguredLinks.settings(in: image).valid
        for resource in request.resources {
            var result = IncrementalAlterConfigsResponse.AlterConfigsResourceResponse(
                errorMessage: nil, resourceType: resource.resourceType,
                resourceName: resource.resourceName)
            do throws(DecisionFailure) {
                var change = LinkChange(current, nowMs: context.now, seed: random.next())
                try change.perform(resource, links, context.allows)
                current.image = try change.resultingImage()
                if change.changesSettings {
                    links = ConfiguredLinks.settings(in: current.image).valid
                }
                decision.records += change.records
            } catch {
                result.errorCode = error.error.rawValue
                result.errorMessage = error.message ?? error.error.message
            }
            decision.response.responses.append(result)
        }
        if request.validateOnly { decision.records = [] }
        return decision
    }
}

/// Collects the records of one command or step.
struct LinkChange {
    let controller: Controller
    /// Milliseconds since 1970.
    let nowMs: Int64
    var random: SplitMix64
    private(set) var records: [MetadataRecord] = []
    /// Whether the records change a link's own configs.
    private(set) var changesSettings = false

    var image: MetadataImage { controller.image }

    fileprivate init(_ controller: Controller, nowMs: Int64, seed: UInt64) {
        self.controller = controller
        self.nowMs = nowMs
        random = SplitMix64(seed: seed)
    }

    fileprivate mutating func perform(
        _ resource: IncrementalAlterConfigsRequest.AlterConfigsResource,
        _ links: [String: LinkSettings], _ allows: AccessCheck
    ) throws(DecisionFailure) {
        let keys = resource.configs.compactMap { LinkConfigs.split($0.name) }
        let isStep = keys.count == 1 && keys[0].key == LinkStep.key
        // A link creates topics and ACLs, and sends credentials to a host of the caller's choice.
        for operation: ACLOperation in isStep ? [.clusterAction] : [.alterConfigs, .alter]
        where !allows(operation, .cluster, ACLResource.clusterName, true) {
            throw .init(.clusterAuthorizationFailed)
        }
        guard resource.resourceType == ConfigResourceType.broker.rawValue,
            resource.resourceName.isEmpty, let name = keys.first?.link,
            keys.count == resource.configs.count, keys.allSatisfy({ $0.link == name }),
            resource.configs.allSatisfy({
                $0.configOperation == 1 || $0.configOperation == 0 && $0.value != nil
            })
        else {
            throw .init(
                .invalidRequest,
                "Set or delete the keys of one link at a time, as defaults of all brokers.")
        }
        var values: [String: String?] = [:]
        for (key, config) in zip(keys, resource.configs) {
            values.updateValue(config.configOperation == 0 ? config.value : nil, forKey: key.key)
        }
        guard isStep else { return try alter(name, values) }
        guard let fields = resource.configs[0].value.flatMap({ JSONFields($0) }),
            let step = LinkStep(fields)
        else { throw .init(.invalidRequest, "The step of link \(name) is malformed.") }
        guard let link = links[name], link.id == fields.id("linkID") else { throw Self.outdated }
        try take(step, of: link)
    }

    fileprivate func resultingImage() throws(DecisionFailure) -> MetadataImage {
        var next = image
        do throws(ReplayError) { try next.replay(records) } catch {
            throw .init(.invalidRequest, "The change conflicts with the metadata: \(error)")
        }
        return next
    }

    /// The error for a step that is based on earlier metadata.
    static var outdated: DecisionFailure { .init(.invalidUpdateVersion) }

    // MARK: Records

    mutating func append(_ more: [MetadataRecord]) { records += more }

    /// Sets or deletes a key of a link.
    mutating func set(_ key: String, to value: String?, inLink link: String) {
        let name = LinkConfigs.name(of: key, in: link)
        guard image.configs[.allBrokers][name] != value else { return }
        records.append(.configRecord(ConfigRecord(.allBrokers, name, value)))
        changesSettings = true
    }

    /// Sets or deletes a config of a topic.
    mutating func set(_ key: String, to value: String?, inTopic topic: String) {
        guard image.configs[.topic(topic)][key] != value else { return }
        records.append(.configRecord(ConfigRecord(.topic(topic), key, value)))
    }

    /// Stores a topic's state.
    mutating func store(_ state: LinkedTopic?, of topic: String) {
        set(ConfigKey.martletLinkState.name, to: state?.json, inTopic: topic)
    }

    /// Stores a topic's report.
    mutating func store(_ report: LinkReport, of topic: String) {
        set(ConfigKey.martletLinkReport.name, to: "\(report.value)", inTopic: topic)
    }

    /// Stores a topic's state in a new phase and revision.
    mutating func enter(_ phase: LinkedTopic.Phase, _ state: LinkedTopic, of topic: String) {
        var next = state
        next.phase = phase
        next.revision = state.revision &+ 1
        if phase != .aligning {
            next.alignment = nil
            next.alignedPartitions = []
        }
        if phase == .aligning, image.linkState(of: topic)?.phase != .aligning {
            store(LinkReport(setAside: []), of: topic)
        }
        if phase != .syncing { next.drainedEnds = nil }
        store(next, of: topic)
    }

    /// Starts a new leader epoch in every partition, which fences the leaders' earlier work.
    mutating func raiseEpochs(of topic: TopicImage, by gap: Int32) throws(DecisionFailure) {
        for partition in topic.partitions {
            try raise(partition, of: topic, to: Int64(partition.leaderEpoch) + Int64(gap))
        }
    }

    /// Raises a leader epoch. Only a `PartitionRecord` can raise it by more than one.
    mutating func raise(
        _ partition: PartitionImage, of topic: TopicImage, to epoch: Int64
    ) throws(DecisionFailure) {
        guard epoch > partition.leaderEpoch else { return }
        try Self.check(epoch: epoch, of: "\(topic.name)-\(partition.id)")
        var record = partition.record(of: topic.id, options: image.recordOptions)
        record.leaderEpoch = Int32(epoch)
        record.partitionEpoch &+= 1
        records.append(.partitionRecord(record))
    }

    /// Rejects a leader epoch that leaves no room for a promotion.
    static func check(epoch: Int64, of subject: String) throws(DecisionFailure) {
        guard epoch < Int32.max - TakeoverGaps.epoch else {
            throw .init(.invalidRequest, "The leader epoch of \(subject) cannot rise to \(epoch).")
        }
    }

    /// Moves the allocator of producer IDs to a new range above `seen`.
    mutating func moveProducerIDs(above seen: Int64) {
        let used = max(seen, image.nextProducerID, 0) >> TakeoverGaps.producerIDShift
        let next = TakeoverGaps.producerID(afterRange: used, using: &random)
        guard next > image.nextProducerID else { return }
        let record = ProducerIDsRecord(brokerID: -1, brokerEpoch: -1, nextProducerID: next)
        records.append(.producerIDsRecord(record))
    }
}
