public import ClientCore
import KafkaProtocol
public import KafkaSecurity
import KafkaText

/// A token that lets its holder authenticate as its owner (KIP-48).
public struct DelegationToken: Sendable, Hashable {
    public var id: String
    /// The principal that the token authenticates as, such as `User:alice`.
    @ComparedByBytes public var owner: String
    /// The principal that requested the token; `nil` for brokers before 3.3.
    @ComparedByBytes public var requester: String?
    /// Milliseconds since the epoch.
    public var issued: Int64
    public var expires: Int64
    /// The latest expiry time, regardless of renewals.
    public var expiresAtLatest: Int64
    /// The principals that may renew the token, besides its owner.
    @ComparedByBytes public var renewers: [String]
    /// The token's secret. In base64, it is the SCRAM password for the token's id.
    public var hmac: TokenSecret
}

/// A token's secret. It is redacted from descriptions.
public struct TokenSecret: Sendable, Hashable, CustomStringConvertible, CustomReflectable {
    public var bytes: [UInt8]
    public init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// The secret encoded as a SCRAM password.
    public var password: Secret { Secret(Base64.encode(bytes)) }
    public var description: String { "hidden" }
    public var customMirror: Mirror { Mirror(self, children: []) }
}

extension Admin {
    /// Creates a token for this client's user or, if authorized, for `owner`.
    ///
    /// - Parameters:
    ///   - renewers: other principals that may renew it, such as `User:bob`.
    ///   - lifetime: the maximum lifetime, regardless of renewals; `nil` for the broker's default.
    public func createDelegationToken(
        owner: String? = nil, renewers: [String] = [], lifetime: Duration? = nil
    ) async throws(ClientError) -> DelegationToken {
        let (ownerType, ownerName) = try owner.map(Self.principal) ?? ("", "")
        var allowed: [CreateDelegationTokenRequest.CreatableRenewers] = []
        for renewer in renewers {
            let (type, name) = try Self.principal(renewer)
            allowed.append(.init(principalType: type, principalName: name))
        }
        let all = allowed
        return try await call(
            .controller,
            { version in
                var request = CreateDelegationTokenRequest(
                    renewers: all, maxLifetimeMs: Self.milliseconds(lifetime))
                if version >= 3 {
                    request.ownerPrincipalType = owner == nil ? nil : ownerType
                    request.ownerPrincipalName = owner == nil ? nil : ownerName
                }
                return request
            }
        ) { response, version throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            return DelegationToken(
                id: response.tokenID, owner: "\(response.principalType):\(response.principalName)",
                requester: version < 3
                    ? nil
                    : "\(response.tokenRequesterPrincipalType):"
                        + response.tokenRequesterPrincipalName,
                issued: response.issueTimestampMs, expires: response.expiryTimestampMs,
                expiresAtLatest: response.maxTimestampMs, renewers: renewers,
                hmac: TokenSecret(response.hmac))
        }
    }

    /// Renews a token. Returns the new expiry time in milliseconds since the epoch.
    ///
    /// - Parameter period: the validity from now; `nil` for the broker's default.
    public func renewDelegationToken(
        _ hmac: TokenSecret, for period: Duration? = nil
    ) async throws(ClientError) -> Int64 {
        let request = RenewDelegationTokenRequest(
            hmac: hmac.bytes, renewPeriodMs: Self.milliseconds(period))
        return try await call(.controller, request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            return response.expiryTimestampMs
        }
    }

    /// Expires a token. Returns the expiry time in milliseconds since the epoch.
    ///
    /// - Parameter period: the delay from now; `nil` expires the token immediately.
    public func expireDelegationToken(
        _ hmac: TokenSecret, after period: Duration? = nil
    ) async throws(ClientError) -> Int64 {
        let request = ExpireDelegationTokenRequest(
            hmac: hmac.bytes, expiryTimePeriodMs: Self.milliseconds(period))
        return try await call(.controller, request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            return response.expiryTimestampMs
        }
    }

    /// Returns the tokens that this client's user is authorized to describe.
    ///
    /// - Parameter owners: restricts the result to these owners, such as `User:alice`; `nil` for
    ///   all owners.
    public func describeDelegationTokens(
        owners: [String]? = nil
    ) async throws(ClientError) -> [DelegationToken] {
        var request = DescribeDelegationTokenRequest(owners: nil)
        if let owners {
            var asked: [DescribeDelegationTokenRequest.DescribeDelegationTokenOwner] = []
            for owner in owners {
                let (type, name) = try Self.principal(owner)
                asked.append(.init(principalType: type, principalName: name))
            }
            request.owners = asked
        }
        let complete = request
        return try await call(.any, { _ in complete }) { response, version throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            return response.tokens.map { token in
                DelegationToken(
                    id: token.tokenID, owner: "\(token.principalType):\(token.principalName)",
                    requester: version < 3
                        ? nil
                        : "\(token.tokenRequesterPrincipalType):"
                            + token.tokenRequesterPrincipalName,
                    issued: token.issueTimestamp, expires: token.expiryTimestamp,
                    expiresAtLatest: token.maxTimestamp,
                    renewers: token.renewers.map { "\($0.principalType):\($0.principalName)" },
                    hmac: TokenSecret(token.hmac))
            }.sorted { $0.id < $1.id }
        }
    }

    private static func milliseconds(_ duration: Duration?) -> Int64 {
        duration.map { $0.wholeNanoseconds / 1_000_000 } ?? -1
    }

    private static func principal(
        _ text: String
    ) throws(ClientError) -> (type: String, name: String) {
        let parts = text.splitScalars(
            separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, !parts[0].isEmpty else {
            throw .invalidSetting(
                key: "principal", value: text, reason: "expected TYPE:NAME, such as User:alice")
        }
        return (String(parts[0]), String(parts[1]))
    }
}
