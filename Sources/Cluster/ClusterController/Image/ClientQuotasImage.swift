import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

/// The entity that a client quota applies to: a user, a client id, both, or an IP (KIP-546,
/// KIP-612).
public struct ClientQuotaEntity: Hashable, Comparable, Sendable {
    /// One component of an entity. A `nil` name means the default for that type.
    public struct Part: Hashable, Comparable, Sendable {
        /// `user`, `client-id` or `ip`.
        public var type: String
        @ComparedByBytes public var name: String?

        public static func < (a: Part, b: Part) -> Bool {
            if a.type != b.type { return a.type < b.type }
            guard let x = a.name else { return b.name != nil }
            return b.name.map { UTF8Key(x) < UTF8Key($0) } ?? false
        }
    }

    /// The entity's components (user, client id or IP), sorted by type, with each type at most
    /// once.
    public let parts: [Part]

    /// Creates an entity from parts in any order.
    public init(_ parts: [Part]) { self.parts = parts.sorted() }

    /// The entity's component of one type, such as `user`, or `nil` if it has none.
    public subscript(type: String) -> Part? { parts.first { $0.type == type } }

    public static func < (a: ClientQuotaEntity, b: ClientQuotaEntity) -> Bool {
        a.parts.lexicographicallyPrecedes(b.parts)
    }
}

/// All client quotas.
public struct ClientQuotasImage: Equatable, Sendable {
    private var byEntity = SortedMap<ClientQuotaEntity, [String: Double]>()
    /// The entities by each part but their first, which `byEntity` is ordered by.
    private var byLaterPart = ReplayOnly(value: SortedMap<PartKey, Void>())

    private struct PartKey: Comparable, Sendable {
        let part: ClientQuotaEntity.Part
        let entity: ClientQuotaEntity

        static func < (a: Self, b: Self) -> Bool { (a.part, a.entity) < (b.part, b.entity) }
    }

    /// The quotas of one entity by key (`producer_byte_rate`, …); empty when it has none.
    public subscript(entity: ClientQuotaEntity) -> [String: Double] { byEntity[entity] ?? [:] }

    /// Whether no quota is set.
    public var isEmpty: Bool { byEntity.count == 0 }

    /// The number of entities that have quotas.
    public var count: Int { byEntity.count }

    /// All entities that have quotas, sorted.
    public var entities: [ClientQuotaEntity] { byEntity.sortedKeys }

    /// Returns the entities that have quotas and contain `part`, sorted. Visits no others.
    func entities(with part: ClientQuotaEntity.Part) -> [ClientQuotaEntity] {
        let first = byEntity.entries(from: ClientQuotaEntity([part]))
            .prefix { $0.key.parts.first == part }
        let later = byLaterPart.value.entries(from: PartKey(part: part, entity: .init([])))
            .prefix { $0.key.part == part }
        return (first.map(\.key) + later.map(\.key.entity)).sorted()
    }

    /// Returns the most specific quota for `key` that applies to a client. As in Kafka, the user's
    /// quotas take precedence over the default user's, and both over quotas for a client id alone.
    ///
    /// - Returns: The value and whether it is tracked per user and per client id, or `nil` if no
    ///   quota applies.
    public func limit(
        _ key: String, user: String, clientID: String
    ) -> (value: Double, isByUser: Bool, isByClientID: Bool)? {
        func parts(_ type: String, _ name: String) -> [ClientQuotaEntity.Part?] {
            [.init(type: type, name: name), .init(type: type, name: nil), nil]
        }
        for ofUser in parts("user", user) {
            for ofClientID in parts("client-id", clientID) {
                let entity = [ofUser, ofClientID].compactMap(\.self)
                guard !entity.isEmpty, let value = self[ClientQuotaEntity(entity)][key] else {
                    continue
                }
                return (value, ofUser != nil, ofClientID != nil)
            }
        }
        return nil
    }

    /// Returns the connections per second allowed for an address (KIP-612): its own quota, else the
    /// default IP quota, else `nil` for unlimited.
    public func connectionRate(of address: String) -> Int? {
        guard !isEmpty else { return nil }
        // Java writes IPv6 addresses without `::`.
        for name in [address, NetworkAddress(address)?.description ?? address, nil] {
            let quotas = self[ClientQuotaEntity([.init(type: "ip", name: name)])]
            if let rate = quotas["connection_creation_rate"] {
                return Int(min(rate, Double(Int32.max)))
            }
        }
        return nil
    }

    mutating func apply(_ record: ClientQuotaRecord) {
        let entity = ClientQuotaEntity(
            record.entity.map { .init(type: $0.entityType, name: $0.entityName) })
        guard record.remove, self[entity][record.key] == nil else {
            return apply(record, to: entity)
        }
        // The record removes a quota that is not set, which only Martlet 0.1.0 wrote: it treated
        // Unicode-equivalent names as equal. Remove the quota under every such name; `==` matches
        // them.
        for other in entities
        where other.parts.elementsEqual(
            entity.parts, by: { $0.type == $1.type && $0.name == $1.name })
        {
            apply(record, to: other)
        }
    }

    private mutating func apply(_ record: ClientQuotaRecord, to entity: ClientQuotaEntity) {
        var quotas = byEntity[entity] ?? [:]
        quotas[record.key] = record.remove ? nil : record.value
        byEntity[entity] = quotas.isEmpty ? nil : quotas
        for part in entity.parts.dropFirst() {
            byLaterPart.value[PartKey(part: part, entity: entity)] = quotas.isEmpty ? nil : ()
        }
    }

    /// The records that re-create all quotas, sorted by entity and key.
    var records: [ClientQuotaRecord] {
        entities.flatMap { entity in
            self[entity].sorted { $0.key < $1.key }.map { key, value in
                var record = ClientQuotaRecord()
                record.entity = entity.parts.map {
                    .init(entityType: $0.type, entityName: $0.name)
                }
                record.key = key
                record.value = value
                return record
            }
        }
    }
}
