import KafkaText

/// Something about a link that an operator should know.
package struct LinkFinding: Error, Equatable, Sendable, CustomStringConvertible {
    /// The category.
    package enum Kind: String, CaseIterable, Sendable {
        /// A topic that a dry run would copy.
        case selected
        /// A request failed, and is retried.
        case unavailable
        /// The link's principal lacks a permission at the source.
        case denied
        /// The source or this cluster lacks a feature, or a config cannot be copied.
        case unsupported
        /// The source lacks a request without which the link cannot work.
        case incompatible
        /// Something does not carry over, although the link works as it is configured.
        case omitted
        /// A local topic, group or setting prevents a copy.
        case conflict
        /// A SCRAM user, whose credentials cannot be read.
        case user
        /// The reason why a promotion or an alignment is not complete.
        case waiting
        /// The source accepts records for a topic that was promoted here.
        case sourceWritten = "source-written"
        /// Another cluster responds at the source's addresses.
        case clusterChanged = "cluster-changed"
        /// The source no longer has the topic or partition.
        case deleted
        /// The source's topic has another ID.
        case recreated
        /// The source lacks records that the copy has.
        case diverged
        /// The source deleted records before they were copied.
        case expired
        /// The source may have removed tombstones or markers before they were copied.
        case compacted

        /// Whether a partition with this finding stays stopped until an operator acts.
        package var stops: Bool {
            [.clusterChanged, .deleted, .recreated, .diverged, .expired, .compacted].contains(self)
        }

        /// Whether a request fails until an operator changes the source or the link.
        package var isRejection: Bool { self == .denied || self == .incompatible }
    }

    private static let maxScalars = 1000
    private static let maxTopics = 10

    package let kind: Kind
    /// The topic, partition, group or user concerned; empty for the whole link.
    package let subject: String
    /// The cause and the remedy, as sentences.
    package let message: String
    /// The item that does not carry over. A promotion waits until it does, or is accepted.
    package private(set) var item: LinkItem?
    /// The linked topics whose promotion `item` concerns. If there are none, a topic concerns only
    /// the promotion of the whole link, and any other item concerns every promotion.
    package private(set) var topics: [String] = []

    /// Creates a finding. Long strings are shortened, because they may quote the source.
    package init(_ kind: Kind, _ subject: String = "", _ message: String) {
        self.kind = kind
        self.subject = String(Substring(subject.unicodeScalars.prefix(Self.maxScalars)))
        self.message = String(Substring(message.unicodeScalars.prefix(Self.maxScalars)))
    }

    package var description: String { subject.isEmpty ? message : "\(subject): \(message)" }

    /// The description of `item`; empty if there is none.
    package var itemName: String { item?.description ?? "" }

    /// Returns the finding as the reason why `item` does not carry over.
    package func about(_ item: LinkItem, in topics: some Sequence<String> = []) -> LinkFinding {
        var finding = self
        let names = Set(topics).sorted()
        finding.item = item
        finding.topics = names.count > Self.maxTopics ? [] : names
        return finding
    }

    /// Returns whether the finding's item belongs to the verdict of a promotion or a failover.
    ///
    /// - Parameter isWhole: whether the command ends the link, and so covers the omitted topics.
    package func concerns(_ promoted: Set<String>, isWhole: Bool) -> Bool {
        guard let item else { return false }
        guard topics.isEmpty else { return topics.contains(where: promoted.contains) }
        // The records of any topic may need the schemas.
        if case .topic = item { return isWhole || item == .schemas }
        return true
    }

    var value: JSONValue {
        .members([
            "kind": .string(kind.rawValue), "subject": .string(subject),
            "message": .string(message), "item": item.map { .string("\($0)") },
            "topics": topics.isEmpty ? nil : .array(topics.map(JSONValue.string)),
        ])
    }

    /// An unknown kind counts as `unavailable`.
    init?(_ fields: JSONFields?) {
        guard let fields, let message = fields.text("message") else { return nil }
        self.init(fields.choice("kind") ?? .unavailable, fields.text("subject") ?? "", message)
        item = fields.text("item").flatMap(LinkItem.init)
        topics = fields.texts("topics")
    }
}
