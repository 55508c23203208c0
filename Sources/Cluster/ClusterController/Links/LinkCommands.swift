import KafkaConfig
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The requests of operators. They set the wanted state, which brokers then reach with steps.
extension LinkChange {
    /// Changes a link's settings, and then runs the command among `values`.
    mutating func alter(_ name: String, _ values: [String: String?]) throws(DecisionFailure) {
        let stored = image.linkConfigs[name]
        var values = values
        var command: LinkCommand?
        if let json = values.removeValue(forKey: LinkCommand.key) {
            command = json.flatMap(LinkCommand.init(json:))
            if command == nil { throw .init(.invalidRequest, "The link's command is malformed.") }
        }
        if let key = LinkConfigs.maintained.first(where: { values[$0.name] != nil }) {
            throw .init(.invalidConfig, "\(key.name) of a link is maintained by the controller.")
        }
        if command?.action == .create { return try create(name, stored, values) }
        guard let stored else {
            if command?.action == .delete { return }
            throw .init(.resourceNotFound, "Link \(name) does not exist.")
        }
        let settings = try configure(name, from: stored, values)
        if let bound = stored["source.cluster.id"], settings.values["source.cluster.id"] != bound {
            throw .init(
                .invalidConfig,
                "source.cluster.id of link \(name) is \(bound), and cannot change. Create another "
                    + "link.")
        }
        if let command { try run(command, settings) }
    }

    private mutating func create(
        _ name: String, _ existing: [String: String]?, _ values: [String: String?]
    ) throws(DecisionFailure) {
        if let existing {
            if !values.isEmpty, values.allSatisfy({ existing[$0.key] == $0.value }) {
                return
            }
            throw .init(.duplicateResource, "Link \(name) already exists with other settings.")
        }
        try controller.checkLinkSupport("Link \(name) cannot be created")
        var values = values
        values["id"] = "\(KafkaUUID.random(using: &random))"
        values["producer.id.limit"] = "\(max(0, image.nextProducerID))"
        if controller.storesLinkVerdicts { values["version"] = "2" }
        _ = try configure(name, from: [:], values)
        moveProducerIDs(above: 0)
    }

    private mutating func configure(
        _ name: String, from old: [String: String], _ changes: [String: String?]
    ) throws(DecisionFailure) -> LinkSettings {
        try controller.checkClientKeys(changes, ofLink: name)
        var values = old
        for (key, value) in changes.sorted(by: { $0.key < $1.key }) {
            values[key] = value
            set(key, to: value, inLink: name)
        }
        do throws(ConfigError) { return try LinkSettings(name: name, values: values) } catch {
            throw .init(.invalidConfig, "Link \(name): \(error)")
        }
    }

    private mutating func run(_ command: LinkCommand, _ link: LinkSettings) throws(DecisionFailure)
    {
        let topics = try topics(command.topics, of: link)
        let isWhole = command.topics.isEmpty
        switch command.action {
        case .create: break
        case .delete: try delete(link, try self.topics([], of: link))
        case .promote: try promote(topics, of: link, isWhole: isWhole, command.accepted)
        case .failover: try failOver(topics, of: link, isWhole: isWhole)
        case .cancel:
            let waiting = topics.filter(\.state.phase.awaitsSource)
            if link.mode == .promote, !waiting.isEmpty { set("mode", to: nil, inLink: link.name) }
            for (topic, state) in waiting { enter(.copying, state, of: topic.name) }
        case .truncate, .recopy:
            guard !isWhole else { throw .init(.invalidRequest, "Name the topics to resolve.") }
            for (topic, state) in topics { try align(topic, state, command) }
        }
    }

    private typealias Topics = [(topic: TopicImage, state: LinkedTopic)]

    private func topics(_ names: [String], of link: LinkSettings) throws(DecisionFailure) -> Topics
    {
        var found: Topics = []
        for name in names.isEmpty ? image.topics.names : Set(names).sorted() {
            if let state = image.linkState(of: name), state.linkID == link.id,
                let topic = image.topics[name]
            {
                found.append((topic, state))
            } else if !names.isEmpty {
                throw .init(.unknownTopicOrPartition, "Link \(link.name) has no topic \(name).")
            }
        }
        return found
    }

    private mutating func delete(_ link: LinkSettings, _ topics: Topics) throws(DecisionFailure) {
        if let (topic, state) = topics.first(where: { $0.state.phase != .promoted }) {
            throw .init(
                .invalidRequest,
                "Link \(link.name) cannot be deleted, because topic \(topic.name) is "
                    + "\(state.phase.rawValue). Promote, fail over or delete its topics first.")
        }
        for key in link.values.keys.sorted() { set(key, to: nil, inLink: link.name) }
    }

    private mutating func failOver(
        _ topics: Topics, of link: LinkSettings, isWhole: Bool
    ) throws(DecisionFailure) {
        let copies = topics.filter { $0.state.phase.isCopy && $0.state.phase != .stopping }
        // A local topic that was still being checked may hold this cluster's own records.
        let uncopied = copies.filter { $0.state.alignment == .requireEmpty }.map(\.topic)
        if !copies.isEmpty || isWhole && link.mode == .copy {
            abandonOpenItems(
                of: link, with: Set(copies.map(\.topic.name)), uncopied: uncopied.map(\.name),
                isWhole: isWhole)
        }
        if isWhole { set("mode", to: "failover", inLink: link.name) }
        for topic in uncopied { try release(topic) }
        for (topic, state) in copies where state.alignment != .requireEmpty {
            enter(.stopping, state, of: topic.name)
        }
    }

    private mutating func promote(
        _ topics: Topics, of link: LinkSettings, isWhole: Bool, _ accepted: [LinkItem]
    ) throws(DecisionFailure) {
        let pending = topics.filter { $0.state.phase.copies || $0.state.phase == .aligning }
        let obstacle: String? =
            if link.mode == .copy, !link.isDiscovered {
                "it has not found the source's topics yet"
            } else if link.isPaused, !pending.isEmpty {
                "it is paused"
            } else {
                pending.first { $0.state.phase == .aligning }
                    .map { "topic \($0.topic.name) is being aligned with the source" }
            }
        if let obstacle {
            throw .init(
                .invalidRequest,
                "Link \(link.name) cannot be promoted, because \(obstacle). Let it catch up, or "
                    + "use failover.")
        }
        let endsLink = isWhole && link.mode == .copy
        if !pending.isEmpty {
            let isPending = try self.topics([], of: link).contains { $0.state.phase.awaitsSource }
            try accept(accepted, in: link, continuing: isPending)
        } else if endsLink {
            try settleOpenItems(of: link, accepting: accepted)
        }
        if endsLink { set("mode", to: "promote", inLink: link.name) }
        for (topic, state) in pending where state.phase == .copying {
            enter(.draining, state, of: topic.name)
        }
    }

    private mutating func align(
        _ topic: TopicImage, _ state: LinkedTopic, _ command: LinkCommand
    ) throws(DecisionFailure) {
        guard state.phase.copies || state.phase == .aligning, state.alignment != .requireEmpty
        else {
            throw .init(
                .invalidRequest,
                "Topic \(topic.name) is \(state.phase.rawValue), and does not follow the source.")
        }
        if let unknown = command.partitions.first(where: { topic[$0] == nil }) {
            throw .init(.unknownTopicOrPartition, "\(topic.name) has no partition \(unknown).")
        }
        var next = state
        if command.action == .recopy {
            guard !controller.topicConfigs(of: topic.name).flag(.remoteStorageEnable) else {
                throw .init(
                    .invalidRequest,
                    "Topic \(topic.name) cannot be recopied, because it has "
                        + "remote.storage.enable=true, and remote records cannot be set aside. "
                        + "Fail it over to keep it. Or consume the records that you need and "
                        + "delete it here, and the link copies it again.")
            }
            next.rewindsGroups =
                command.rewindsGroups || state.phase == .aligning && state.needsClamp
            next.alignment = .recopy
            next.alignedPartitions = []
            next.startOffsets = []
        } else if state.phase != .aligning {
            next.alignment = .truncate
            next.alignedPartitions = Set(command.partitions).sorted()
        } else if !state.alignedPartitions.isEmpty {
            let all = Set(state.alignedPartitions + command.partitions).sorted()
            next.alignedPartitions = command.partitions.isEmpty ? [] : all
        }
        guard next != state else { return }
        enter(.aligning, next, of: topic.name)
        try raiseEpochs(of: topic, by: 1)
    }
}
