import KafkaProtocol
import KafkaSecurity
import KafkaText
import NodeStatus

/// The last ALLOW ACLs that a link has removed and DENY ACLs that it has added: the value of its
/// key `acl.restrictions`. An operator may have meant them for the source alone.
package struct ACLRestrictions: Equatable, Sendable {
    /// One change, and its time in ms since 1970.
    package struct Entry: Equatable, Sendable {
        package let acl: ACL
        package let atMs: Int64
    }

    /// The key, without the prefix and the link's name.
    package static let key = "acl.restrictions"
    /// The time for which a change is reported, in ms.
    package static let windowMs: Int64 = 3_600_000
    /// The limits beyond which the oldest entries are dropped.
    package static let maxEntries = 30
    static let maxBytes = 16_000

    /// The changes, oldest first.
    package private(set) var entries: [Entry] = []

    /// Parses `json`. Anything else has no entries.
    package init(json: String?) {
        for value in json.flatMap({ JSONFields($0) })?["entries"]?.array ?? [] {
            guard let fields = JSONFields(value: value),
                let resource = fields.number("type").flatMap(ACLResource.init(rawValue:)),
                let pattern = fields.number("pattern").flatMap(ACLPattern.init(rawValue:)),
                let operation = fields.number("operation").flatMap(ACLOperation.init(rawValue:))
            else { continue }
            let acl = ACL(
                fields.flag("isDeny") ? .deny : .allow, fields.text("principal") ?? "", operation,
                resource, fields.text("name") ?? "", pattern, host: fields.text("host") ?? "")
            entries.append(Entry(acl: acl, atMs: fields.number("atMs") ?? 0))
        }
    }

    /// The entries as a JSON object.
    package var json: String {
        let values = entries.map { entry in
            JSONValue.members([
                "atMs": .integer(entry.atMs), "type": .integer(entry.acl.resource.rawValue),
                "name": .string(entry.acl.name), "pattern": .integer(entry.acl.pattern.rawValue),
                "principal": .string(entry.acl.principal), "host": .string(entry.acl.host),
                "operation": .integer(entry.acl.operation.rawValue),
                "isDeny": .boolean(entry.acl.permission == .deny),
            ])
        }
        return JSONValue.members(["entries": .array(values)]).description
    }

    /// Returns the entries within `windowMs`.
    package func recent(at nowMs: Int64) -> [Entry] {
        entries.filter { $0.atMs > nowMs - Self.windowMs }
    }

    /// Adds a change, unless the changes of this moment already fill the list. That bounds the
    /// records of one request.
    mutating func add(_ acl: ACL, nowMs: Int64) {
        guard entries.count(where: { $0.atMs == nowMs }) < Self.maxEntries else { return }
        let others = recent(at: nowMs).filter { $0.acl != acl }
        entries = others.suffix(Self.maxEntries - 1) + [Entry(acl: acl, atMs: nowMs)]
        while json.utf8.count > Self.maxBytes { entries.removeFirst() }
    }
}

extension LinkChange {
    /// Records an ALLOW that the link removes, or a DENY that it adds.
    mutating func noteRestriction(_ acl: ACL, in link: LinkSettings) {
        // Martlet 0.2.0 does not run a link that has an unknown key. The first copy is omitted.
        guard controller.storesLinkVerdicts, link.isDiscovered else { return }
        var restrictions = ACLRestrictions(json: link.values[ACLRestrictions.key])
        restrictions.add(acl, nowMs: nowMs)
        set(ACLRestrictions.key, to: restrictions.json, inLink: link.name)
    }
}
