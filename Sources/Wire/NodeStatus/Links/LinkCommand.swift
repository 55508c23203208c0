import KafkaText

/// An operator's command for one link.
///
/// A client sends it with IncrementalAlterConfigs for the cluster-wide broker resource, as the
/// value of the link's key `command`, which is not stored. Repeating a command has no effect.
package struct LinkCommand: Equatable, Sendable {
    /// The key, without the prefix and the link's name.
    package static let key = "command"

    /// The operation.
    package enum Action: String, Sendable {
        /// Creates the link with the other keys of the request.
        case create
        /// Deletes a link whose topics are all promoted or deleted.
        case delete
        /// Makes topics writable once the source has stopped changing and everything is copied.
        case promote
        /// Makes topics writable without the source.
        case failover
        /// Withdraws a promotion that is still waiting for the source.
        case cancel
        /// Continues stopped partitions, and sets aside the records that prevent it.
        case truncate
        /// Sets aside all records of topics, and copies them again.
        case recopy
    }

    package var action: Action
    /// The names of the topics; empty for the whole link. `truncate` and `recopy` need names.
    package var topics: [String]
    /// For `truncate`, the partitions of each topic; empty for all.
    package var partitions: [Int32]
    /// For `promote`, the items that it may leave behind.
    package var accepted: [LinkItem]
    /// For `recopy`, whether the source may have other records at the offsets of the old copy.
    package var rewindsGroups = false

    package init(
        _ action: Action, topics: [String] = [], partitions: [Int32] = [], accepted: [LinkItem] = []
    ) {
        self.accepted = accepted
        self.action = action
        self.topics = topics
        self.partitions = partitions
    }

    /// The command as a JSON object. It must not exceed `JSONFields.maxBytes`.
    package var json: String {
        JSONValue.members([
            "action": .string(action.rawValue), "topics": .array(topics.map(JSONValue.string)),
            "partitions": .integers(partitions),
            "accepted": accepted.isEmpty ? nil : .array(accepted.map { .string("\($0)") }),
            "rewindsGroups": rewindsGroups ? .boolean(true) : nil,
        ]).description
    }

    /// Parses `json`. A malformed list yields `nil`, because an empty one would select everything.
    package init?(json: String) {
        guard let fields = JSONFields(json), let action: Action = fields.choice("action") else {
            return nil
        }
        self.init(
            action, topics: fields.texts("topics"), partitions: fields.numbers("partitions"),
            accepted: fields.texts("accepted").compactMap(LinkItem.init))
        rewindsGroups = fields.flag("rewindsGroups")
        let counts = [
            ("topics", topics.count), ("partitions", partitions.count),
            ("accepted", accepted.count),
        ]
        for (name, count) in counts {
            if let given = fields[name], given.array?.count != count { return nil }
        }
    }
}
