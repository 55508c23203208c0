import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus

/// The steps of brokers.
extension LinkChange {
    /// Checks a step against the current state, and adds its records.
    mutating func take(_ step: LinkStep, of link: LinkSettings) throws(DecisionFailure) {
        switch step.action {
        case .bind:
            guard link.sourceClusterID ?? step.text == step.text, !step.text.isEmpty else {
                throw Self.outdated
            }
            set("source.cluster.id", to: step.text, inLink: link.name)
        case .discovered: set("discovered", to: "true", inLink: link.name)
        case .create: try create(step, try newState(step, link), link)
        case .adopt: try adopt(step, try newState(step, link), link)
        case .addACL, .removeACL: try alterACL(step, link)
        case .open, .late: try review(step, link)
        case .update, .raise, .synced, .setAside, .expired, .advance, .release:
            guard let topic = image.topics[step.topicID],
                let state = image.linkState(of: topic.name), state.linkID == link.id,
                state.revision == step.revision,
                step.leadership ?? topic.leadership == topic.leadership
            else { throw Self.outdated }
            try change(topic, state, step, link)
        }
    }

    /// Returns whether the link still takes new topics and ACLs.
    func follows(_ link: LinkSettings) -> Bool {
        guard !link.isPaused, link.mode == .promote else {
            return !link.isPaused && link.mode == .copy
        }
        return image.topics.names.contains { name in
            image.linkState(of: name).map { $0.linkID == link.id && $0.phase.copies } == true
        }
    }

    // MARK: New topics

    private func newState(
        _ step: LinkStep, _ link: LinkSettings
    ) throws(DecisionFailure) -> LinkedTopic {
        guard let state = step.state, state.linkID == link.id, follows(link),
            state.sourceClusterID == link.sourceClusterID, !TopicName.isInternal(step.topic)
        else { throw Self.outdated }
        return state
    }

    private mutating func create(
        _ step: LinkStep, _ state: LinkedTopic, _ link: LinkSettings
    ) throws(DecisionFailure) {
        let isUnused =
            step.topicID.high != 0 && image.topics[step.topicID] == nil
            && !controller.deletedLinkedTopics.contains("\(step.topicID)")
        if RetiredTopics(link).contains(step.topic, sourceID: state.sourceTopicID) {
            throw Self.outdated
        }
        let topic = controller.newTopic(for: step, of: link)
        let decision = controller.createTopics(
            CreateTopicsRequest(topics: [topic]), context: .node, using: &random)
        for result in decision.response.topics { try check(result.errorCode, result.errorMessage) }
        let records = isUnused ? decision.records.map { $0.with(step.topicID) } : decision.records
        try append(new: records, of: step)
        var state = state
        state.syncedMs = nowMs
        state.noteCopied(step.configs)
        enter(link.mode == .promote ? .draining : .copying, state, of: step.topic)
    }

    private mutating func adopt(
        _ step: LinkStep, _ state: LinkedTopic, _ link: LinkSettings
    ) throws(DecisionFailure) {
        let old = image.linkState(of: step.topic)
        guard let topic = image.topics[step.topic], topic.id == step.topicID,
            !image.isLinked(topic.name), old?.linkID != link.id,
            old?.generation ?? 0 < state.generation, old?.revision ?? 0 == step.revision,
            image.configs[.topic(topic.name)][.martletRemoteSourceTopic] == nil,
            state.alignment == .requireEmpty || link.isReverse && state.alignment == .truncate
        else { throw Self.outdated }
        var state = state
        state.revision = step.revision
        state.noteCopied(step.configs)
        try set(step.configs, of: topic.name)
        enter(.aligning, state, of: topic.name)
        if state.alignment == .truncate {
            set(ConfigKey.martletReadOnly.name, to: nil, inTopic: topic.name)
        }
        for partition in topic.partitions {
            let epoch = max(Int64(partition.leaderEpoch) + 1, Int64(step.firstEpoch ?? 0))
            try raise(partition, of: topic, to: epoch)
        }
    }

    /// Adds the records of new partitions, which start in the step's leader epoch.
    private mutating func append(
        new records: [MetadataRecord], of step: LinkStep
    ) throws(DecisionFailure) {
        guard let epoch = step.firstEpoch else { return append(records) }
        try Self.check(epoch: Int64(epoch), of: step.topic)
        append(
            records.map {
                guard case .partitionRecord(var record) = $0 else { return $0 }
                record.leaderEpoch = epoch
                return .partitionRecord(record)
            })
    }

    // MARK: Linked topics

    private mutating func change(
        _ topic: TopicImage, _ state: LinkedTopic, _ step: LinkStep, _ link: LinkSettings
    ) throws(DecisionFailure) {
        switch step.action {
        case .update where state.phase.copies: try update(topic, state, step)
        case .raise where state.phase.copies || state.phase == .aligning:
            for pair in step.epochs {
                guard let partition = topic[Int32(clamping: pair[0])] else { throw Self.outdated }
                try raise(partition, of: topic, to: pair[1])
            }
        case .synced where state.phase.copies:
            var next = state
            next.syncedMs = max(state.syncedMs, step.number ?? 0)
            store(next, of: topic.name)
        case .setAside where state.phase == .aligning: addSetAside(step.report, to: topic.name)
        case .expired where state.phase.copies:
            let known = image.linkReport(of: topic.name) ?? LinkReport(setAside: [])
            store(known.adding(expired: step.report?.expired ?? []), of: topic.name)
        case .release where state.alignment == .requireEmpty: try release(topic)
        case .advance: try advance(topic, state, step, link)
        default: throw Self.outdated
        }
    }

    /// Takes a topic out of its link before anything was copied into it.
    mutating func release(_ topic: TopicImage) throws(DecisionFailure) {
        store(nil, of: topic.name)
        set(ConfigKey.martletLinkReport.name, to: nil, inTopic: topic.name)
        try raiseEpochs(of: topic, by: 1)
    }

    private mutating func update(
        _ topic: TopicImage, _ state: LinkedTopic, _ step: LinkStep
    ) throws(DecisionFailure) {
        let isGrown = step.partitions > topic.partitions.count
        if isGrown {
            let added = try controller.addPartitions(
                to: topic, upTo: step.partitions, using: &random)
            try append(new: added, of: step)
        }
        try set(step.configs, of: topic.name)
        var next = state
        next.noteCopied(step.configs)
        if isGrown, state.phase == .syncing { return enter(.draining, next, of: topic.name) }
        store(next, of: topic.name)
    }

    private mutating func set(_ configs: [String: String], of topic: String) throws(DecisionFailure)
    {
        guard !configs.isEmpty else { return }
        let resource = ConfigResource.topic(topic)
        try controller.validate(image.configs[resource].texts.merging(configs) { $1 }, of: resource)
        for (key, value) in configs.sorted(by: { $0.key < $1.key }) {
            set(key, to: value, inTopic: topic)
        }
    }

    private mutating func advance(
        _ topic: TopicImage, _ state: LinkedTopic, _ step: LinkStep, _ link: LinkSettings
    ) throws(DecisionFailure) {
        guard var phase = step.phase else { throw Self.outdated }
        var next = state
        switch (state.phase, phase) {
        case (.aligning, .copying):
            if state.alignment != .truncate { next.syncedMs = nowMs }
            if link.mode == .promote { phase = .draining }
            next.sharedPartitions = nil
            // The uploader of a tiered partition aligns its catalog once in each leader epoch.
            try raiseEpochs(of: topic, by: 1)
        case (.draining, .syncing): next.drainedEnds = step.number
        case (.syncing, .draining), (.finishing, .promoted): break
        case (.syncing, .sealing), (.stopping, .sealing):
            next.isForced = state.phase == .stopping
            if !next.isForced, let items = step.items { try settle(items, in: link) }
            next.syncedMs = nowMs
            next.sharedPartitions = Int32(topic.partitions.count)
            try raiseEpochs(
                of: topic, by: PlantedBug.linkReusedEpoch.isPlanted ? 1 : TakeoverGaps.epoch)
        case (.sealing, .finishing):
            next.producerIDLimit = link.producerIDLimit
            let shift = TakeoverGaps.producerIDShift
            if let seen = step.number, seen >> shift >= image.nextProducerID >> shift {
                next.producerIDLimit = image.nextProducerID
                moveProducerIDs(above: seen)
            } else if let seen = step.number, seen >= link.producerIDLimit, seen >> shift > 0 {
                // An earlier promotion may have moved the allocator out of that ID's range.
                next.producerIDLimit = image.nextProducerID
            }
        default: throw Self.outdated
        }
        if state.phase == .aligning {
            addSetAside(step.report, to: topic.name)
        } else if let report = step.report {
            store(report, of: topic.name)
        }
        enter(phase, next, of: topic.name)
    }

    /// Extends a topic's report, which keeps one range for each partition and broker.
    private mutating func addSetAside(_ report: LinkReport?, to topic: String) {
        guard let report else { return }
        let known = image.linkReport(of: topic)
        var ranges = known?.setAside ?? []
        var open = known?.aborted ?? []
        open += report.aborted.filter { !open.contains($0) }
        for var range in report.setAside {
            for old in ranges where (old.partition, old.broker) == (range.partition, range.broker) {
                range.start = min(range.start, old.start)
                range.end = max(range.end, old.end)
            }
            ranges.removeAll { ($0.partition, $0.broker) == (range.partition, range.broker) }
            ranges.append(range)
        }
        ranges.sort { ($0.partition, $0.broker) < ($1.partition, $1.broker) }
        let isFull = report.omitted > 0 && report.setAside.count == LinkReport.maxEntries
        let omitted = isFull ? report.omitted : report.omitted + (known?.omitted ?? 0)
        store(
            LinkReport(setAside: isFull ? report.setAside : ranges, open: open, omitted: omitted),
            of: topic)
    }

    // MARK: ACLs

    private mutating func alterACL(_ step: LinkStep, _ link: LinkSettings) throws(DecisionFailure) {
        guard follows(link) else { throw Self.outdated }
        guard step.action == .addACL, let creation = step.acl else {
            guard let id = KafkaUUID(step.text), id.high == link.id.high,
                let record = image.security.acls[id]
            else { throw Self.outdated }
            if let acl = record.acl, acl.permission == .allow { noteRestriction(acl, in: link) }
            return append([.removeAccessControlEntryRecord(.init(id: id))])
        }
        let request = CreateAclsRequest(creations: [creation])
        let decision = controller.createACLs(request, using: &random)
        for result in decision.response.results { try check(result.errorCode, result.errorMessage) }
        for case .accessControlEntryRecord(var record) in decision.records {
            record.id.high = link.id.high
            append([.accessControlEntryRecord(record)])
            if let acl = record.acl, acl.permission == .deny { noteRestriction(acl, in: link) }
        }
    }

    private func check(_ errorCode: Int16, _ message: String?) throws(DecisionFailure) {
        if errorCode != 0 { throw .init(KafkaError(code: errorCode), message) }
    }
}

extension MetadataRecord {
    /// Returns a record of a new topic with another topic ID.
    fileprivate func with(_ id: KafkaUUID) -> MetadataRecord {
        switch self {
        case .topicRecord(var record):
            record.topicID = id
            return .topicRecord(record)
        case .partitionRecord(var record):
            record.topicID = id
            return .partitionRecord(record)
        default: return self
        }
    }
}
