import KafkaText

/// One broker's part of a link's status.
///
/// It is the result of `StatusQuery.links` and of `StatusQuery.dryRun`.
package struct BrokerLinkStatus: Equatable, Sendable {
    /// A pass of a broker over the groups that it coordinates.
    package struct GroupPass: Equatable, Sendable {
        /// Identifies the topics, and their revisions, for which the pass was complete.
        package var fingerprint: Int64
        /// The partitions of `__consumer_offsets` that it covered.
        package var shards: [Int32]

        package init(fingerprint: Int64, shards: [Int32]) {
            self.fingerprint = fingerprint
            self.shards = shards
        }

        fileprivate var value: JSONValue {
            .members(["fingerprint": .integer(fingerprint), "shards": .integers(shards)])
        }

        fileprivate init?(_ value: JSONValue?) {
            guard let fields = JSONFields(value: value) else { return nil }
            self.init(
                fingerprint: fields.number("fingerprint") ?? 0, shards: fields.numbers("shards"))
        }
    }

    /// The maximum length of a list of items. No promotion can accept so many.
    package static let maxItems = 5 * LinkVerdict.maxAccepted

    package var link: String
    /// Whether this broker copies the link's topics, configs and ACLs, and advances its phases.
    package var isSupervisor = false
    /// When this broker last copied its groups' offsets, in ms since 1970.
    package var groupsCopiedMs: Int64?
    /// The last complete passes for the topics in `syncing`, of which there may be none, and for
    /// those in `finishing`.
    package var finalCopy: GroupPass?
    package var finalClamp: GroupPass?
    package var findings: [LinkFinding] = []
    /// The groups that `finalCopy` did not carry over, each with its item. There are at most
    /// `maxItems`. While topics are `syncing`, these are the groups of those topics.
    package var omissions: [LinkFinding] = []
    /// The items for which the supervisor holds a promotion back, at most `maxItems`.
    package var unaccepted: [LinkFinding] = []
    /// The partitions that this broker leads, in order of name.
    package var partitions: [PartitionLinkStatus] = []

    package init(link: String) { self.link = link }

    /// The entries of a DescribeConfigs response: the link's, and then one for each finding and
    /// partition. Each value is a JSON object.
    package var entries: [StatusEntry] {
        let head = JSONValue.members([
            "link": .string(link), "isSupervisor": .boolean(isSupervisor),
            "groupsCopiedMs": groupsCopiedMs.map { .integer($0) }, "finalCopy": finalCopy?.value,
            "finalClamp": finalClamp?.value,
        ])
        let items: [JSONValue] =
            omissions.map { ["omission": $0.value] } + unaccepted.map { ["unaccepted": $0.value] }
        let values = [head] + findings.map(\.value) + items + partitions.map(\.value)
        return values.enumerated().map {
            StatusKey.link.entry(link, "\($0)", value: $1.description)
        }
    }

    /// Parses the values of a response's entries, in order, and skips those that are malformed.
    package static func parse(_ values: [String]) -> [BrokerLinkStatus] {
        var all: [BrokerLinkStatus] = []
        for fields in values.compactMap({ JSONFields($0) }) {
            if let link = fields.text("link") {
                var status = BrokerLinkStatus(link: link)
                status.isSupervisor = fields.flag("isSupervisor")
                status.groupsCopiedMs = fields.number("groupsCopiedMs")
                status.finalCopy = GroupPass(fields["finalCopy"])
                status.finalClamp = GroupPass(fields["finalClamp"])
                all.append(status)
            } else if let last = all.indices.last {
                if let partition = PartitionLinkStatus(fields) {
                    all[last].partitions.append(partition)
                } else if let finding = LinkFinding(fields) {
                    all[last].findings.append(finding)
                } else if let finding = LinkFinding(JSONFields(value: fields["omission"])) {
                    all[last].omissions.append(finding)
                } else if let finding = LinkFinding(JSONFields(value: fields["unaccepted"])) {
                    all[last].unaccepted.append(finding)
                }
            }
        }
        return all
    }
}
