import ObjectStoreCore

/// Keeps temporary credentials and renews them before they expire, with at most one retrieval in
/// flight. Access keys are not kept, so that a rewritten profile file takes effect at once.
actor CredentialCache {
    /// How long before their expiration credentials are renewed, in milliseconds. Those with a
    /// shorter lifetime than twice this are renewed after half of it.
    static let renewalLead: Int64 = 900_000
    /// The minimum time in milliseconds between retrievals of temporary credentials, while the
    /// current ones are valid.
    static let retryInterval: Int64 = 10_000
    /// The lifetime in milliseconds assumed for temporary credentials without an expiration.
    private static let defaultLifetime: Int64 = 3_600_000

    private typealias Outcome = Result<AWSCredentials, ObjectStoreError>

    private let retriever: CredentialRetriever
    private let now: @Sendable () -> Int64
    private let warn: @Sendable (String) -> Void
    private var current: (credentials: AWSCredentials, renewal: Int64, expiration: Int64)?
    private var retrieval: Task<Outcome, Never>?
    private var hasSucceeded = false

    /// - Parameters:
    ///   - now: returns the milliseconds since 1970-01-01 UTC.
    ///   - warn: receives the failures of renewals that do not fail a request yet.
    init(
        _ retriever: CredentialRetriever, now: @escaping @Sendable () -> Int64,
        warn: @escaping @Sendable (String) -> Void
    ) {
        self.retriever = retriever
        self.now = now
        self.warn = warn
    }

    /// Returns credentials that have not expired. During a renewal, only the caller that started it
    /// waits.
    func credentials() async throws(ObjectStoreError) -> AWSCredentials {
        let time = now()
        if let current, time < (retrieval == nil ? current.renewal : current.expiration) {
            return current.credentials
        }
        let task = retrieval ?? Task { await retrieve() }
        retrieval = task
        return try await task.value.get()
    }

    /// Discards credentials that the store has rejected as expired, as happens with clock skew.
    func discard(_ credentials: AWSCredentials) {
        if current?.credentials == credentials { current = nil }
    }

    private func retrieve() async -> Outcome {
        defer { retrieval = nil }
        do throws(ObjectStoreError) {
            let (credentials, isIssued) = try await retriever.retrieve(now: now())
            hasSucceeded = true
            current = nil
            guard isIssued else { return .success(credentials) }
            let time = now()
            let expiration = credentials.expiration ?? time + Self.defaultLifetime
            let lead = min(Self.renewalLead, (expiration - time) / 2)
            let renewal = min(max(expiration - lead, time + Self.retryInterval), expiration)
            current = (credentials, renewal, expiration)
            return .success(credentials)
        } catch { return recover(from: error) }
    }

    private func recover(from error: ObjectStoreError) -> Outcome {
        let time = now()
        if let valid = current, time < valid.expiration {
            current?.renewal = min(time + Self.retryInterval, valid.expiration)
            let seconds = (valid.expiration - time) / 1000
            warn("cannot renew the AWS credentials, which expire in \(seconds) s: \(error)")
            return .success(valid.credentials)
        }
        // A source that has provided credentials before is having an outage.
        guard hasSucceeded, error.kind == .noCredentials else { return .failure(error) }
        return .failure(ObjectStoreError(.transient, error.description))
    }
}
