import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// A change that a broker requests for a link (ADR 66). The controller rejects it unless the link,
/// the topic and its revision are still those that the broker saw.
package struct LinkStep: Equatable, Sendable {
    /// The key that carries a step in IncrementalAlterConfigs, without the prefix and the link's
    /// name. It is not stored.
    package static let key = "step"

    /// The operation, which determines the properties that are used.
    package enum Action: String, Sendable {
        /// Stores `text` as the source's cluster ID.
        case bind
        /// Records that the topics to which `start` applies exist.
        case discovered
        /// Creates `topic` with `state`, `partitions`, `configs` and, unless it is zero, `topicID`.
        /// `number` is the source's replication factor.
        case create
        /// Links an existing topic with `state`, and sets `configs`.
        case adopt
        /// Sets `configs`, and adds partitions up to `partitions`.
        case update
        /// Raises the leader epochs to those in `epochs`.
        case raise
        /// Stores `number` as `LinkedTopic.syncedMs`.
        case synced
        /// Adds the offsets that `report` lists as set aside to the topic's report.
        case setAside
        /// Adds the offsets that `report` lists as expired to the topic's report.
        case expired
        /// Enters `phase`. `number` is the sum of the source's end offsets for `syncing`, and the
        /// highest producer ID in the logs for `finishing`. A promotion that enters `sealing`
        /// leaves `items` behind.
        case advance
        /// Unlinks a topic that had to be empty and is not.
        case release
        /// Creates `acl`.
        case addACL
        /// Deletes the ACL with the ID in `text`, if the link created it.
        case removeACL
        /// Stores `items` as `LinkVerdict.open`.
        case open
        /// Stores `items` as `LinkVerdict.late`.
        case late
    }

    package var action: Action
    package var topic = ""
    package var topicID = KafkaUUID.zero
    package var revision: Int32 = 0
    package var state: LinkedTopic?
    package var partitions: Int32 = 0
    package var configs: [String: String] = [:]
    /// Pairs of a partition and a leader epoch.
    package var epochs: [[Int64]] = []
    package var phase: LinkedTopic.Phase?
    /// The `TopicImage.leadership` at which the leaders reported their status.
    package var leadership: Int64?
    package var report: LinkReport?
    package var number: Int64?
    /// The lowest leader epoch of the partitions that are created or adopted.
    package var firstEpoch: Int32?
    package var text = ""
    package var acl: CreateAclsRequest.AclCreation?
    package var items: LinkVerdict.Items?

    package init(_ action: Action) { self.action = action }

    /// Creates a step for the current revision of a topic.
    package init(_ action: Action, _ topic: TopicImage, _ state: LinkedTopic?) {
        self.action = action
        self.topic = topic.name
        topicID = topic.id
        revision = state?.revision ?? 0
    }

    /// Returns the request for some steps. The response has a result for each, in order.
    package static func request(
        _ steps: [LinkStep], of link: LinkSettings
    ) -> IncrementalAlterConfigsRequest {
        let name = LinkConfigs.name(of: key, in: link.name)
        return IncrementalAlterConfigsRequest(
            resources: steps.map { step in
                .init(
                    resourceType: ConfigResourceType.broker.rawValue, resourceName: "",
                    configs: [.init(name: name, configOperation: 0, value: step.json(link.id))])
            })
    }

    /// Returns the step as a JSON object.
    package func json(_ linkID: KafkaUUID) -> String {
        let sorted = configs.sorted { $0.key < $1.key }.map { ($0.key, JSONValue.string($0.value)) }
        return JSONValue.members([
            "linkID": .string("\(linkID)"), "action": .string(action.rawValue),
            "topic": .string(topic), "topicID": .string("\(topicID)"),
            "revision": .integer(revision), "state": state.map { .string($0.json) },
            "partitions": .integer(partitions), "configs": .object(JSONObject(sorted)),
            "epochs": .rows(epochs), "phase": phase.map { .string($0.rawValue) },
            "leadership": leadership.map { .integer($0) }, "report": report?.value,
            "number": number.map { .integer($0) }, "text": .string(text),
            "firstEpoch": firstEpoch.map { .integer($0) }, "acl": acl.map(Self.value),
            "items": items?.value,
        ]).description
    }

    /// Parses the object of `json`. Returns `nil` for an unknown action.
    package init?(_ fields: JSONFields) {
        guard let action: Action = fields.choice("action") else { return nil }
        self.action = action
        topic = fields.text("topic") ?? ""
        topicID = fields.id("topicID") ?? .zero
        revision = fields.number("revision") ?? 0
        partitions = fields.number("partitions") ?? 0
        state = fields.text("state").flatMap(LinkedTopic.init(json:))
        for member in fields["configs"]?.object?.members ?? [] {
            configs[member.name] = member.value.string
        }
        epochs = fields.rows("epochs", width: 2)
        phase = fields.choice("phase")
        leadership = fields.number("leadership")
        number = fields.number("number")
        report = JSONFields(value: fields["report"]).map(LinkReport.init)
        text = fields.text("text") ?? ""
        firstEpoch = fields.number("firstEpoch")
        items = fields["items"].map(LinkVerdict.Items.init(value:))
        acl = JSONFields(value: fields["acl"]).map { rule in
            .init(
                resourceType: rule.number("type") ?? 0, resourceName: rule.text("name") ?? "",
                resourcePatternType: rule.number("pattern") ?? 0,
                principal: rule.text("principal") ?? "", host: rule.text("host") ?? "",
                operation: rule.number("operation") ?? 0,
                permissionType: rule.number("permission") ?? 0)
        }
    }

    private static func value(_ acl: CreateAclsRequest.AclCreation) -> JSONValue {
        [
            "type": .integer(acl.resourceType), "name": .string(acl.resourceName),
            "pattern": .integer(acl.resourcePatternType), "principal": .string(acl.principal),
            "host": .string(acl.host), "operation": .integer(acl.operation),
            "permission": .integer(acl.permissionType),
        ]
    }
}

extension TopicImage {
    /// A number that grows with each leader epoch and with each new partition.
    package var leadership: Int64 { partitions.reduce(0) { $0 + Int64($1.leaderEpoch) + 1 } }
}

extension LinkReport {
    /// Creates the report of an alignment. Its `aborted` lists the transactions that were `open`.
    package init(setAside: [Offsets], open: [OpenLinkTransaction], omitted: Int = 0) {
        let cut = LinkReport(setAside: setAside)
        let ended = LinkReport(uncopied: [], aborted: open)
        let value = JSONValue.members([
            "setAside": cut.value.object?["setAside"], "aborted": ended.value.object?["aborted"],
            "omitted": .integer(omitted + cut.omitted + ended.omitted),
        ])
        self = JSONFields(value: value).map(LinkReport.init) ?? cut
    }
}
