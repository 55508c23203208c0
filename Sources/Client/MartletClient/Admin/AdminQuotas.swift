public import ClientCore
import KafkaProtocol

/// The entity that a quota applies to. It maps each entity type (`user`, `client-id`, `ip`) to a
/// name, or to `nil` for that type's default.
public typealias ClientQuotaEntity = [String: String?]

/// A filter on one entity type.
public enum ClientQuotaMatch: Sendable, Hashable {
    case name(String)
    /// Matches the type's default entity.
    case `default`
    /// Matches any entity of the type, including the default.
    case any
}

extension Admin {
    /// Describes client quotas by entity (KIP-546).
    ///
    /// - Parameters:
    ///   - matches: the filter for each entity type.
    ///   - isStrict: whether to exclude entities that have additional types.
    /// - Returns: The quotas. Entities with canonically equivalent names share one entry;
    ///   ``listClientQuotas(_:isStrict:)`` separates them.
    public func describeClientQuotas(
        _ matches: [String: ClientQuotaMatch], isStrict: Bool = false
    ) async throws(ClientError) -> [ClientQuotaEntity: [String: Double]] {
        let quotas = try await listClientQuotas(matches, isStrict: isStrict)
        return Dictionary(quotas.map { ($0.entity, $0.values) }) { first, _ in first }
    }

    /// Like ``describeClientQuotas(_:isStrict:)``, with one element for each entity of the
    /// response, in its order.
    public func listClientQuotas(
        _ matches: [String: ClientQuotaMatch], isStrict: Bool = false
    ) async throws(ClientError) -> [(entity: ClientQuotaEntity, values: [String: Double])] {
        let request = DescribeClientQuotasRequest(
            components: matches.sorted { $0.key < $1.key }.map { type, match in
                switch match {
                case .name(let name): .init(entityType: type, matchType: 0, match: name)
                case .default: .init(entityType: type, matchType: 1, match: nil)
                case .any: .init(entityType: type, matchType: 2, match: nil)
                }
            }, strict: isStrict)
        return try await call(.any, request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
            return (response.entries ?? []).map { entry in
                let entity = Dictionary(
                    entry.entity.map { ($0.entityType, $0.entityName) }, uniquingKeysWith: { $1 })
                let values = Dictionary(
                    entry.values.map { ($0.key, $0.value) }, uniquingKeysWith: { $1 })
                return (entity, values)
            }
        }
    }

    /// Alters client quotas. A `nil` value removes the quota.
    public func alterClientQuotas(
        _ changes: [ClientQuotaEntity: [String: Double?]], validateOnly: Bool = false
    ) async throws(ClientError) -> [ClientQuotaEntity: Result<Void, ClientError>] {
        let request = AlterClientQuotasRequest(
            entries: changes.map { entity, values in
                .init(
                    entity: entity.sorted { $0.key < $1.key }.map {
                        .init(entityType: $0, entityName: $1)
                    },
                    ops: values.sorted { $0.key < $1.key }.map {
                        .init(key: $0, value: $1 ?? 0, remove: $1 == nil)
                    })
            }, validateOnly: validateOnly)
        return try await call(.controller, request) { response throws(ClientError) in
            try Self.checkController(response.entries.map(\.errorCode))
            return Dictionary(
                response.entries.map { entry in
                    (
                        Dictionary(
                            entry.entity.map { ($0.entityType, $0.entityName) },
                            uniquingKeysWith: { $1 }),
                        outcome(entry.errorCode, entry.errorMessage, ())
                    )
                }, uniquingKeysWith: { $1 })
        }
    }
}
