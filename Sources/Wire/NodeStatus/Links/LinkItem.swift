import KafkaText

/// Something that a link selects, and for which its verdict accounts (ADR 82).
///
/// Its description, such as `group:billing`, is the argument of `martlet link promote --accept`.
package enum LinkItem: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// A topic of the source. Its schemas are the topic `_schemas`.
    case topic(String)
    /// The offsets of a group.
    case group(UTF8Key)
    /// The source's ACLs.
    case acls

    /// The source's schemas.
    package static let schemas = LinkItem.topic("_schemas")

    package var description: String {
        switch self {
        case .topic(let name): "topic:\(name)"
        case .group(let id): "group:\(id)"
        case .acls: "acls"
        }
    }

    /// Parses a description. Returns `nil` for any other string.
    package init?(_ text: String) {
        let bytes = text.utf8
        let kind = bytes.prefix { $0 != UInt8(ascii: ":") }
        let name = String(decoding: bytes.dropFirst(kind.count + 1), as: UTF8.self)
        switch String(decoding: kind, as: UTF8.self) {
        case "topic" where !name.isEmpty: self = .topic(name)
        // Kafka's older clients may commit with an empty group ID.
        case "group" where kind.count < bytes.count: self = .group(UTF8Key(name))
        case "acls" where kind.count == bytes.count: self = .acls
        default: return nil
        }
    }
}
