import KafkaSecurity

/// Shares one access token among connections, and replaces it before it expires.
///
/// The first authentication after the refresh time requests the new token, so an idle client sends
/// no requests. While the provider is unavailable, the previous token is used until it expires.
actor TokenCache {
    /// A token, or the reason why there is none.
    typealias Outcome = Result<Secret, SaslError>

    /// How long an authentication waits for a new token while the previous one is valid.
    private static let refreshWait = Duration.seconds(2)
    /// The time after a failure during which the provider receives no request.
    private static let failureBackoff = Duration.seconds(1)

    private let policy: TokenRefreshPolicy
    private let reportFailure: @Sendable (String) -> Void
    private let retrieve: @Sendable () async -> Result<RetrievedToken, SaslError>
    private var current: (token: Secret, expiry: ContinuousClock.Instant)?
    private var lastFailure: SaslError?
    private var nextRequest = ContinuousClock.now
    private var isRequesting = false
    private var waiters: [UInt64: CheckedContinuation<Outcome, Never>] = [:]
    private var nextWaiter: UInt64 = 0

    init(
        _ policy: TokenRefreshPolicy, reportFailure: @escaping @Sendable (String) -> Void,
        retrieve: @escaping @Sendable () async -> Result<RetrievedToken, SaslError>
    ) {
        self.policy = policy
        self.reportFailure = reportFailure
        self.retrieve = retrieve
    }

    private var validToken: Secret? { current.flatMap { .now < $0.expiry ? $0.token : nil } }

    /// Returns the token for one authentication.
    func token() async -> Outcome {
        if .now < nextRequest {
            if let validToken { return .success(validToken) }
            if let lastFailure { return .failure(lastFailure) }
        }
        if !isRequesting {
            isRequesting = true
            Task { finish(await retrieve()) }
        }
        let id = nextWaiter
        nextWaiter += 1
        if let current, validToken != nil {
            let wait = min(Self.refreshWait, (current.expiry - .now) / 2)
            Task {
                try await Task.sleep(for: wait)
                waiters.removeValue(forKey: id)?.resume(returning: .success(current.token))
            }
        }
        return await withCheckedContinuation { waiters[id] = $0 }
    }

    private func finish(_ result: Result<RetrievedToken, SaslError>) {
        isRequesting = false
        var outcome = result.map(\.token)
        switch result {
        case .success(let new):
            let delay = policy.delayMs(lifetimeMs: new.lifetimeMs, random: .random(in: 0...1))
            current = (new.token, .now + .milliseconds(new.lifetimeMs))
            nextRequest = .now + .milliseconds(delay)
            lastFailure = nil
        case .failure(let error):
            nextRequest = .now + Self.failureBackoff
            lastFailure = error
            if let validToken {
                reportFailure("\(error)")
                outcome = .success(validToken)
            }
        }
        for waiter in waiters.values { waiter.resume(returning: outcome) }
        waiters = [:]
    }
}
