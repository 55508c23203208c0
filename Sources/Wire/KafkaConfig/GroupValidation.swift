import KafkaText

/// The rules between the group configs of a group and those of its broker.
extension GroupConfigs {
    private static let groupTypes: [MembershipKeys] = [.consumer, .share, .streams]

    /// Validates all configs of a group: their names, their values, and the broker's bounds, such
    /// as `group.consumer.min.session.timeout.ms`.
    ///
    /// - Throws: `ConfigError` for the first invalid key in name order.
    public static func validate(
        _ configs: [String: String], broker: some ConfigValues
    ) throws(ConfigError) {
        var numbers: [String: Int64] = [:]
        for (name, text) in configs.sorted(by: { $0.key < $1.key }) {
            guard let definition = definition(name) else {
                throw .unknownKey(name: name, resource: "group")
            }
            let value = try definition.parse(text)
            numbers[name] = value.number
            let problem =
                value.number.flatMap { boundsProblem(name, $0, as: name, broker) }
                ?? textProblem(name, text.javaTrimmed, broker)
            if let problem { throw .conflict(problem) }
        }
        for type in groupTypes {
            let session = type.sessionTimeout
            let heartbeat = type.heartbeatInterval
            let timeout = numbers[session.group.name]
            let interval = numbers[heartbeat.group.name]
            guard timeout != nil || interval != nil else { continue }
            try require(
                timeout ?? broker.number(session.broker) > interval
                    ?? broker.number(heartbeat.broker),
                "\(session.group) must be greater than \(heartbeat.group)")
        }
    }

    /// Returns the violations of Apache Kafka's rules by a broker's own group configs.
    static func problems(ofBroker broker: some ConfigValues) -> [String] {
        var problems = all.compactMap { definition in
            let name = "group." + definition.name
            return broker.value(named: name)?.number.flatMap {
                boundsProblem(definition.name, $0, as: name, broker)
            }
        }
        for type in groupTypes {
            let session = type.sessionTimeout.broker
            let heartbeat = type.heartbeatInterval.broker
            if broker.number(session) > broker.number(heartbeat) { continue }
            problems.append("\(session) must be greater than \(heartbeat)")
        }
        if broker.number(.groupShareMaxShareSessions) < broker.number(.groupShareMaxSize) {
            problems.append("group.share.max.share.sessions must be at least group.share.max.size")
        }
        return problems + assignorProblems(broker)
    }

    private static func assignorProblems(_ broker: some ConfigValues) -> [String] {
        let builtIn: [(ConfigKey<[String]>, [String])] = [
            (.groupConsumerAssignors, ["uniform", "range"]),
            (.groupShareAssignors, ["simple"]),
        ]
        let package = "org.apache.kafka.coordinator.group.assignor."
        return builtIn.flatMap { key, names in
            let classes = names.map { package + $0 + "assignor" }
            return broker.list(key).filter {
                !names.contains($0) && !classes.contains($0.lowercased())
            }.map {
                "\(key) lists \($0), which is not a built-in assignor "
                    + "(\(names.joined(separator: ", "))) and is ignored"
            }
        }
    }

    /// Returns why `number` violates the broker's bounds for the group key `key`, or `nil`.
    ///
    /// - Parameter name: the key to name in the message.
    private static func boundsProblem(
        _ key: String, _ number: Int64, as name: String, _ broker: some ConfigValues
    ) -> String? {
        // Kafka's name for the bound of `streams.num.standby.replicas` omits `num.`.
        let parts = key.split(separator: ".", maxSplits: 1)
        guard parts.count == 2 else { return nil }
        let subject = parts[1].hasPrefix("num.") ? parts[1].dropFirst(4) : parts[1]
        let minKey = "group.\(parts[0]).min.\(subject)"
        let maxKey = "group.\(parts[0]).max.\(subject)"
        let low = broker.value(named: minKey)?.number
        let high = broker.value(named: maxKey)?.number
        if number >= low ?? number, number <= high ?? number { return nil }
        let rule =
            switch (low, high) {
            case (let low?, let high?): "in the range \(low) to \(high) inclusive"
            case (let low?, nil): "greater than or equal to \(low)"
            case (nil, let high): "less than or equal to \(high ?? number)"
            }
        return "\(name) must be \(rule). The broker config "
            + "\(number < low ?? number ? minKey : maxKey) excludes \(number)."
    }

    private static func textProblem(
        _ name: String, _ text: String, _ broker: some ConfigValues
    ) -> String? {
        switch name {
        case "streams.rack.aware.assignment.tags":
            let tags = text.commaSeparated
            return tags.withoutDuplicates.count == tags.count
                ? nil : "\(name) must not contain duplicate tag keys."
        case "streams.assignor.name":
            let known = broker.list(.groupStreamsAssignors)
            return known.contains(text)
                ? nil
                : "\(name) '\(text)' is not a registered task assignor. Registered assignors are: "
                    + "[\(known.joined(separator: ", "))]."
        case "errors.deadletterqueue.topic.name":
            return text.hasPrefix("__") ? "\(name): DLQ topic name must not start with '__'" : nil
        default: return nil
        }
    }
}
