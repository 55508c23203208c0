import BlockingAdmin
import MartletClient

/// An admin session for `doctor` that continues after a failed query, and records the failure (a
/// gap) so that the report can list the skipped checks.
final class TolerantSession {
    let cluster: AdminSession
    private(set) var gaps: [ClusterSnapshot.Gap] = []
    /// The entities in `gaps`, by kind of data.
    private var subjects: [ClusterSnapshot.Source: Set<String>] = [:]

    init(_ cluster: AdminSession) { self.cluster = cluster }

    /// Records that some cluster data could not be collected, at most once per kind of data and
    /// entity.
    func recordGap(
        _ source: ClusterSnapshot.Source, _ subject: String, reason: String, isExpected: Bool
    ) {
        guard subjects[source, default: []].insert(subject).inserted else { return }
        gaps.append(.init(source: source, subject: subject, reason: reason, isExpected: isExpected))
    }

    /// Records that a request to the cluster failed. That is expected if the entity has just been
    /// deleted or is rebalancing, or if the cluster does not support the request.
    func recordGap(_ source: ClusterSnapshot.Source, _ subject: String, _ error: any Error) {
        let isExpected =
            switch error as? ClientError {
            case .unsupportedRequest, .broker(.unknownTopicOrPartition, _),
                .broker(.groupIDNotFound, _), .broker(.rebalanceInProgress, _):
                true
            default: false
            }
        recordGap(source, subject, reason: error.cause, isExpected: isExpected)
    }

    /// Runs `body` with the admin client. If it throws, records the failure for the report and
    /// returns `nil`.
    func call<Value: Sendable>(
        _ source: ClusterSnapshot.Source, _ subject: String = "",
        _ body: @escaping @Sendable (Admin) async throws -> Value
    ) -> Value? {
        do { return try cluster.call(body) } catch {
            recordGap(source, subject, error)
            return nil
        }
    }

    /// Runs `body` for each item, `limit` at a time. Returns the results in the order of the items.
    func each<Item: Sendable, Value: Sendable>(
        _ items: [Item], limit: Int = BulkLimits.brokers,
        _ body: @escaping @Sendable (Item, Admin) async -> Value
    ) -> [Value] {
        let results = call(.settings) { admin in
            await items.concurrentMap(limit: limit) { await body($0, admin) }
        }
        return results ?? []
    }

    /// Runs `body` for each group, several at a time. Returns the successful results in the order
    /// of the groups, and records each failed one for the report.
    func eachGroup<Value: Sendable>(
        _ ids: [String], kind: String,
        _ body: @escaping @Sendable (String, Admin) async throws -> Value
    ) -> [Value] {
        let results = each(ids, limit: 32) { id, admin -> Result<Value, any Error> in
            do { return .success(try await body(id, admin)) } catch { return .failure(error) }
        }
        var found: [Value] = []
        for (id, result) in zip(ids, results) {
            switch result {
            case .success(let value): found.append(value)
            case .failure(let error): recordGap(.groups, "\(kind) \(id)", error)
            }
        }
        return found
    }

    /// Returns the successful results, and records each failed one for the report.
    func found<Key: Comparable, Value>(
        _ source: ClusterSnapshot.Source, _ results: [Key: Result<Value, ClientError>]?,
        _ subject: (Key) -> String
    ) -> [Key: Value] {
        var found: [Key: Value] = [:]
        var failures: [(key: Key, error: ClientError)] = []
        for (key, result) in results ?? [:] {
            switch result {
            case .success(let value): found[key] = value
            case .failure(let error): failures.append((key, error))
            }
        }
        for (key, error) in failures.sorted(by: { $0.key < $1.key }) {
            recordGap(source, subject(key), error)
        }
        return found
    }
}
