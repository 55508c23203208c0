import KafkaProtocol
import KafkaText
import KafkaWire

/// Identifies the cluster that may write to a store. Both the store and the cluster's metadata hold
/// it, so a cluster that was formatted again with the same cluster id does not have it (ADR 46).
package struct OwnerToken: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The number of times that a cluster was restored from the store, or claimed it after a
    /// rollback.
    package let generation: Int32
    /// A random id.
    package let id: KafkaUUID

    package init(generation: Int32, id: KafkaUUID) {
        self.generation = generation
        self.id = id
    }

    /// Parses `description`.
    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, let generation = Int32(parts[0]), generation >= 0,
            let id = KafkaUUID(String(parts[1]))
        else { return nil }
        self.init(generation: generation, id: id)
        guard description == text else { return nil }
    }

    /// The generation in ten digits, a period and the id.
    package var description: String { "\(generation)".zeroPadded(to: 10) + ".\(id)" }

    package static func < (a: Self, b: Self) -> Bool {
        (a.generation, a.id) < (b.generation, b.id)
    }
}

/// The value of `martlet.remote.owner` in a cluster's metadata.
package struct OwnerConfig: Equatable, Sendable, CustomStringConvertible {
    /// The cluster-wide broker config.
    package static let key = "martlet.remote.owner"
    private static let pendingSuffix = ":pending"
    /// Kafka's id for the config resource type `BROKER`.
    static let brokerResource: Int8 = 4

    package let token: OwnerToken
    /// Whether the active controller has yet to write the token to the store.
    package let isPending: Bool

    package init(_ token: OwnerToken, isPending: Bool = false) {
        self.token = token
        self.isPending = isPending
    }

    /// Parses `description`.
    package init?(_ text: String) {
        let isPending = text.hasSuffix(Self.pendingSuffix)
        guard let token = OwnerToken(text.dropLast(isPending ? Self.pendingSuffix.count : 0)) else {
            return nil
        }
        self.init(token, isPending: isPending)
    }

    /// Returns the value that a metadata record sets; `nil` for any other record.
    package init?(_ record: MetadataRecord) {
        guard case .configRecord(let config) = record, config.name == Self.key,
            config.resourceType == Self.brokerResource, config.resourceName.isEmpty,
            let text = config.value
        else { return nil }
        self.init(text)
    }

    /// The metadata record that sets this value.
    package var record: MetadataRecord {
        .configRecord(
            ConfigRecord(
                resourceType: Self.brokerResource, resourceName: "", name: Self.key,
                value: description))
    }

    package var description: String { "\(token)" + (isPending ? Self.pendingSuffix : "") }
}
