import MartletClient
import BlockingAdmin

/// An admin session for `doctor` that continues after a failed query, and records the failure (a
/// gap) so that the report can list the skipped checks.
final class TolerantSession {
    let cluster: AdminSession
    private(set) var gaps: [ClusterSnapshot.Gap] = []

    init(_ cluster: AdminSession) { self.cluster = cluster }

    /// Records that some cluster data could not be collected, at most once per kind of data and
    /// entity.
    func recordGap(_ source: ClusterSnapshot.Source, _ subject: String, _ reason: String) {
        guard !gaps.contains(where: { $0.source == source && $0.subject == subject }) else {
            return
        }
        gaps.append(.init(source: source, subject: subject, reason: reason))
    }

    /// Runs `body` with the admin client. If it throws, records the failure for the report and
    /// returns `nil`.
    func call<Value: Sendable>(
        _ source: ClusterSnapshot.Source, _ subject: String = "",
        _ body: @escaping @Sendable (Admin) async throws -> Value
    ) -> Value? {
        do { return try cluster.call(body) } catch {
            recordGap(source, subject, error.cause)
            return nil
        }
    }

    /// Returns the successful results, and records each failed one for the report.
    func found<Key: Comparable, Value>(
        _ source: ClusterSnapshot.Source, _ results: [Key: Result<Value, ClientError>]?,
        _ subject: (Key) -> String
    ) -> [Key: Value] {
        var found: [Key: Value] = [:]
        for (key, result) in (results ?? [:]).sorted(by: { $0.key < $1.key }) {
            switch result {
            case .success(let value): found[key] = value
            case .failure(let error): recordGap(source, subject(key), error.cause)
            }
        }
        return found
    }
}
