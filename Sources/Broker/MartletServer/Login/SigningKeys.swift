import Foundation
import JWTKit
import NIOCore

/// An OAuth provider's signing keys (JWKS).
///
/// A failed load keeps the previous keys and is retried with exponential backoff. Clients cannot
/// cause more than one extra request per `onDemandInterval`.
actor SigningKeys {
    /// Returns the JWKS document.
    typealias Fetch = @Sendable () async throws -> Data

    /// The minimum time between loads caused by tokens that no known key has signed.
    static let onDemandInterval = Duration.seconds(10)

    private let fetch: Fetch
    private let schedule: TokenRules.Schedule
    private let reportFailure: @Sendable (String) -> Void
    private var keys: JWTKeyCollection?
    private var loading: Task<Void, Never>?
    private var lastOnDemand: ContinuousClock.Instant?
    /// The current retry delay; `nil` after a successful load.
    private var backoff: Duration?
    /// When the next load is due; `nil` before the first one.
    private var nextLoad: ContinuousClock.Instant?
    /// Why the last load failed; `nil` after a successful load.
    private(set) var lastFailure: String?

    init(
        _ schedule: TokenRules.Schedule, fetch: @escaping Fetch,
        reportFailure: @escaping @Sendable (String) -> Void
    ) {
        self.schedule = schedule
        self.fetch = fetch
        self.reportFailure = reportFailure
    }

    /// Loads the keys now and then on schedule, until the task is cancelled.
    func keepFresh() async {
        while !Task.isCancelled {
            await loadIfDue()
            // Sleep until the next scheduled load of the keys. If a load triggered by a client
            // fails in the meantime, its earlier retry time does not shorten this sleep.
            do { try await Task.sleep(until: nextLoad ?? .now) } catch { return }
        }
    }

    /// Returns the cached signing keys, or `nil` if none could be loaded. It waits for a load from
    /// the OAuth provider only if no keys have been loaded yet.
    func current() async -> JWTKeyCollection? {
        if keys == nil { await loadIfDue() }
        return keys
    }

    /// Reloads the keys because the provider may have rotated them, unless that was tried recently.
    func reloaded() async -> JWTKeyCollection? {
        if loading == nil {
            if let lastOnDemand, .now < lastOnDemand + Self.onDemandInterval { return keys }
            lastOnDemand = .now
        }
        await load()
        return keys
    }

    private func loadIfDue() async {
        if loading == nil, let nextLoad, .now < nextLoad { return }
        await load()
    }

    private func load() async {
        let task = loading ?? Task { await loadNow() }
        loading = task
        await task.value
    }

    private func loadNow() async {
        defer { loading = nil }
        do {
            let (found, count) = try await Self.parse(fetch())
            // Replace the keys before checking their count, because a valid key set without keys
            // revokes the previous ones.
            keys = found
            guard count > 0 else {
                throw InvalidDocument(description: "the JSON Web Key Set contains no signing key")
            }
            (backoff, lastFailure) = (nil, nil)
            nextLoad = .now + schedule.refresh
        } catch {
            let delay = min(backoff.map { $0 * 2 } ?? schedule.backoff, schedule.maxBackoff)
            let reason = error is CocoaError ? error.localizedDescription : "\(error)"
            (backoff, lastFailure) = (delay, reason)
            nextLoad = .now + delay
            reportFailure(reason)
        }
    }

    private struct InvalidDocument: Error, CustomStringConvertible {
        let description: String
    }

    private static func parse(_ json: Data) async throws -> (JWTKeyCollection, count: Int) {
        let set = try JSONSerialization.jsonObject(with: json) as? [String: Any]
        guard let entries = set?["keys"] as? [[String: Any]] else {
            throw InvalidDocument(description: "the document is not a JSON Web Key Set")
        }
        let found = JWTKeyCollection()
        var count = 0
        for (index, key) in entries.enumerated() {
            var key = key
            key["kid"] = key["kid"] ?? "\(index)"
            // Skip encryption keys and keys of unsupported types, which providers publish in the
            // same key set (RFC 7517, section 5).
            guard key["use"] as? String != "enc",
                let text = try? JSONSerialization.data(withJSONObject: key),
                let usable = try? JSONDecoder().decode(JWK.self, from: text),
                (try? await found.add(jwk: usable)) != nil
            else { continue }
            count += 1
        }
        return (found, count)
    }
}
