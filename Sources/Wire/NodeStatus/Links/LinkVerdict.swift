import KafkaText

/// The items that have not carried over from a link's source: the value of its key `verdict`
/// (ADR 82). The offsets at which each topic's copy ended are in its `LinkReport`.
///
/// Each list is in order of item. `open` describes the present, and is replaced as a whole.
/// `settled` only grows, and `late` loses a topic only when its source follows this cluster.
package struct LinkVerdict: Equatable, Sendable {
    /// The key, without the prefix and the link's name.
    package static let key = "verdict"
    /// The maximum number of items that one promotion accepts, and their bytes.
    package static let maxAccepted = 200
    package static let maxAcceptedBytes = 8000

    /// Findings with items, as many as fit into a third of the remaining bytes of a config value.
    package struct Items: Equatable, Sendable {
        package private(set) var listed: [LinkFinding] = []
        /// The number of findings that did not fit. The supervisor has logged them.
        package private(set) var unlisted = 0

        private static let maxBytes = 7500
        /// The bytes from which findings are listed without their messages.
        private static let maxDetailedBytes = 4500

        /// Keeps the first finding of each item.
        package init(_ findings: [LinkFinding] = [], unlisted: Int = 0) {
            self.unlisted = unlisted
            var bytes = 0
            let firsts = Dictionary(findings.compactMap { one in one.item.map { ($0, one) } }) {
                first, _ in first
            }
            for (item, finding) in firsts.sorted(by: { $0.key < $1.key }) {
                let short = LinkFinding(finding.kind, "", "").about(item, in: finding.topics)
                let kept = bytes < Self.maxDetailedBytes ? finding : short
                bytes += kept.value.description.utf8.count + 1
                if bytes <= Self.maxBytes { listed.append(kept) } else { self.unlisted += 1 }
            }
        }

        /// The listed items.
        package var items: [LinkItem] { listed.compactMap(\.item) }
        package var count: Int { listed.count + unlisted }
        package var isEmpty: Bool { count == 0 }

        /// Returns the list with more findings, which replace those of the same items.
        package func adding(_ more: Items) -> Items {
            Items(more.listed + listed, unlisted: max(unlisted, more.unlisted))
        }

        /// The list as a JSON object.
        package var value: JSONValue {
            ["listed": .array(listed.map(\.value)), "unlisted": .integer(unlisted)]
        }

        /// Parses `value`. Anything else is an empty list.
        package init(value: JSONValue?) {
            let fields = JSONFields(value: value)
            let entries = fields?["listed"]?.array ?? []
            self.init(
                entries.compactMap { LinkFinding(JSONFields(value: $0)) },
                unlisted: min(fields?.number("unlisted") ?? 0, Int(Int32.max)))
        }
    }

    /// The items that were not being copied when the source was last examined.
    package var open = Items()
    /// The items that promotions and failovers have left behind.
    package var settled = Items()
    /// The promoted topics whose source has more records than their reports list.
    package var late = Items()
    /// The items that the pending or the last promotion may leave behind.
    package var accepted: [LinkItem] = []
    /// Whether a promotion or a failover has recorded its items. Those of 0.2.0 have not.
    package var isRecorded = false

    package init() {}

    /// Returns whether one promotion can accept so many items.
    package static func canAccept(_ items: [LinkItem]) -> Bool {
        items.count <= maxAccepted && value(of: items).description.utf8.count <= maxAcceptedBytes
    }

    /// Returns whether the operator has accepted a finding's item.
    package func accepts(_ finding: LinkFinding) -> Bool {
        finding.item.map(accepted.contains) == true
    }

    /// Records that a promotion or a failover has left `items` behind, and nothing else.
    package mutating func settle(_ items: Items) {
        settled = settled.adding(items)
        isRecorded = true
    }

    private static func value(of items: [LinkItem]) -> JSONValue {
        .array(items.map { .string("\($0)") })
    }

    /// The verdict as a JSON object whose members are named like the properties.
    package var json: String {
        JSONValue.members([
            "open": open.value, "settled": settled.value, "late": late.value,
            "accepted": Self.value(of: accepted),
            "isRecorded": .boolean(isRecorded),
        ]).description
    }

    /// Parses `json`. Anything else is an empty verdict.
    package init(json: String?) {
        guard let fields = json.flatMap({ JSONFields($0) }) else { return }
        open = Items(value: fields["open"])
        settled = Items(value: fields["settled"])
        late = Items(value: fields["late"])
        accepted = fields.texts("accepted").compactMap(LinkItem.init)
        isRecorded = fields.flag("isRecorded")
    }
}
