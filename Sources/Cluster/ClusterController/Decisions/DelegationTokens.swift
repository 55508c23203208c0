public import KafkaProtocol
public import KafkaSecurity
import KafkaText
import KafkaWire

/// The delegation token settings (KIP-48), which must be the same on every node.
public struct DelegationTokenSettings: Sendable {
    /// `delegation.token.secret.key`
    public var secret: Secret
    /// `delegation.token.max.lifetime.ms`
    public var maxLifetimeMs: Int64 = 604_800_000
    /// `delegation.token.expiry.time.ms`: how long a token is valid unless it is renewed.
    public var expiryMs: Int64 = 86_400_000
    /// `delegation.token.expiry.check.interval.ms`
    public var checkMs: Int64 = 3_600_000

    public init(secret: Secret) { self.secret = secret }

    /// Returns the token's HMAC, which its holder presents. Computing it requires the secret.
    public func code(ofToken id: String) -> [UInt8] {
        ScramHash.sha512.code(of: Array(id.utf8), key: Array(secret.text.utf8))
    }

    /// Returns the SCRAM credential for token authentication. The password is the token's HMAC in
    /// base64.
    public func credential(ofToken id: String, _ hash: ScramHash) -> ScramCredential {
        let salt = ScramHash.sha256.code(of: Array("salt \(id)".utf8), key: Array(secret.text.utf8))
        return hash.credential(
            password: Array(Base64.encode(code(ofToken: id)).utf8), salt: Array(salt.prefix(16)),
            iterations: ScramHash.iterations.lowerBound)
    }
}

extension DelegationTokenRecord {
    /// Returns whether the token has expired.
    public func isOver(_ now: Int64) -> Bool { maxTimestamp < now || expirationTimestamp < now }

    /// Returns whether `principal` may renew or expire the token.
    fileprivate func belongs(to principal: Principal) -> Bool {
        owner.hasSameBytes(as: principal.description)
            || renewers.containsBytes(of: principal.description)
    }
}

extension Controller {
    /// Handles CreateDelegationToken. The owner is the requester or, if authorized, another user.
    ///
    /// Errors: DELEGATION_TOKEN_AUTH_DISABLED, DELEGATION_TOKEN_AUTHORIZATION_FAILED,
    /// INVALID_PRINCIPAL_TYPE, UNSUPPORTED_VERSION.
    public func createDelegationToken(
        _ request: CreateDelegationTokenRequest, context: DecisionContext,
        using generator: inout some RandomNumberGenerator
    ) -> Decision<CreateDelegationTokenResponse> {
        var owner = context.principal
        if let name = request.ownerPrincipalName, !name.isEmpty {
            owner = Principal(type: request.ownerPrincipalType ?? "", name: name)
        }
        var response = CreateDelegationTokenResponse(
            principalType: owner.type, principalName: owner.name)
        if context.requestVersion >= 3 {
            response.tokenRequesterPrincipalType = context.principal.type
            response.tokenRequesterPrincipalName = context.principal.name
        }
        do throws(DecisionFailure) {
            let settings = try tokenSettings()
            if owner != context.principal,
                !context.allows(.createTokens, .user, owner.description, true)
            {
                throw .init(.delegationTokenAuthorizationFailed)
            }
            let renewers = request.renewers.map {
                Principal(type: $0.principalType, name: $0.principalName)
            }
            guard renewers.allSatisfy({ $0.type == Principal.userType }) else {
                throw .init(.invalidPrincipalType)
            }
            let limit = settings.maxLifetimeMs
            let requested = request.maxLifetimeMs > 0 ? min(limit, request.maxLifetimeMs) : limit
            let token = DelegationTokenRecord(
                owner: owner.description, requester: context.principal.description,
                renewers: renewers.map(\.description), issueTimestamp: context.now,
                maxTimestamp: context.now.saturatingSum(requested),
                expirationTimestamp: context.now.saturatingSum(min(requested, settings.expiryMs)),
                tokenID: KafkaUUID.random(using: &generator).description)
            response.issueTimestampMs = token.issueTimestamp
            response.maxTimestampMs = token.maxTimestamp
            response.expiryTimestampMs = token.expirationTimestamp
            response.tokenID = token.tokenID
            response.hmac = settings.code(ofToken: token.tokenID)
            return Decision(response, records: [.delegationTokenRecord(token)])
        } catch {
            response.errorCode = error.error.rawValue
            return Decision(response)
        }
    }

    /// Handles RenewDelegationToken from the token's owner or one of its renewers.
    ///
    /// Errors: DELEGATION_TOKEN_AUTH_DISABLED, DELEGATION_TOKEN_NOT_FOUND,
    /// DELEGATION_TOKEN_EXPIRED, DELEGATION_TOKEN_OWNER_MISMATCH, UNSUPPORTED_VERSION.
    public func renewDelegationToken(
        _ request: RenewDelegationTokenRequest, context: DecisionContext
    ) -> Decision<RenewDelegationTokenResponse> {
        do throws(DecisionFailure) {
            let settings = try tokenSettings()
            var token = try token(request.hmac, settings, context)
            if token.isOver(context.now) { throw .init(.delegationTokenExpired) }
            let period =
                request.renewPeriodMs > 0
                ? min(settings.expiryMs, request.renewPeriodMs) : settings.expiryMs
            token.expirationTimestamp = min(
                token.maxTimestamp, context.now.saturatingSum(period))
            return Decision(
                RenewDelegationTokenResponse(expiryTimestampMs: token.expirationTimestamp),
                records: [.delegationTokenRecord(token)])
        } catch {
            return Decision(
                RenewDelegationTokenResponse(
                    errorCode: error.error.rawValue, expiryTimestampMs: -1))
        }
    }

    /// Handles ExpireDelegationToken. The token expires after the given period, or immediately if
    /// the period is negative. Errors are those of `renewDelegationToken`.
    public func expireDelegationToken(
        _ request: ExpireDelegationTokenRequest, context: DecisionContext
    ) -> Decision<ExpireDelegationTokenResponse> {
        do throws(DecisionFailure) {
            var token = try token(request.hmac, tokenSettings(), context)
            if request.expiryTimePeriodMs < 0 {
                return Decision(
                    ExpireDelegationTokenResponse(expiryTimestampMs: context.now),
                    records: [.removeDelegationTokenRecord(.init(tokenID: token.tokenID))])
            }
            if token.isOver(context.now) { throw .init(.delegationTokenExpired) }
            token.expirationTimestamp = min(
                token.maxTimestamp, context.now.saturatingSum(request.expiryTimePeriodMs))
            return Decision(
                ExpireDelegationTokenResponse(expiryTimestampMs: token.expirationTimestamp),
                records: [.delegationTokenRecord(token)])
        } catch {
            return Decision(
                ExpireDelegationTokenResponse(
                    errorCode: error.error.rawValue, expiryTimestampMs: -1))
        }
    }

    /// Removes up to 1,000 expired tokens.
    public func removeExpiredTokens(now: Int64) -> Decision<Void> {
        let expired = image.security.delegationTokens.values.filter { $0.isOver(now) }
        return Decision(
            (),
            records: expired.prefix(1000).map {
                .removeDelegationTokenRecord(.init(tokenID: $0.tokenID))
            })
    }

    private func tokenSettings() throws(DecisionFailure) -> DelegationTokenSettings {
        guard let settings = settings.delegationTokens else {
            throw .init(.delegationTokenAuthDisabled)
        }
        guard image.metadataVersion.supportsDelegationTokens else {
            throw .init(.unsupportedVersion)
        }
        return settings
    }

    private func token(
        _ code: [UInt8], _ settings: DelegationTokenSettings, _ context: DecisionContext
    ) throws(DecisionFailure) -> DelegationTokenRecord {
        let found = image.security.tokens(mayHaveCode: code).first {
            areEqual(settings.code(ofToken: $0.tokenID), code)
        }
        guard let found else { throw .init(.delegationTokenNotFound) }
        guard found.belongs(to: context.principal) else {
            throw .init(.delegationTokenOwnerMismatch)
        }
        return found
    }

    /// Returns the number of tokens that `describeDelegationTokens` examines, or a number of at
    /// least `limit`.
    package func tokenCount(of request: DescribeDelegationTokenRequest, limit: Int) -> Int {
        request.principals?.reduce(0) {
            $0 + image.security.tokens(of: $1, limit: limit - $0).count
        } ?? image.security.delegationTokens.count
    }

    /// Returns the tokens for which `mayView` is true and that one of the requested principals
    /// owns, has requested or may renew.
    public func describeDelegationTokens(
        _ request: DescribeDelegationTokenRequest, version: Int16,
        mayView: (DelegationTokenRecord) -> Bool
    ) -> DescribeDelegationTokenResponse {
        guard let settings = settings.delegationTokens else {
            return DescribeDelegationTokenResponse(
                errorCode: KafkaError.delegationTokenAuthDisabled.rawValue)
        }
        let security = image.security
        let selected = request.principals.map { principals in
            let tokens = principals.flatMap { security.tokens(of: $0) }
            return UTF8Dictionary(tokens.map { ($0.tokenID, $0) }).valuesSortedByKey()
        }
        let found = (selected ?? Array(security.delegationTokens.values)).filter(mayView)
        return DescribeDelegationTokenResponse(
            tokens: found.map {
                .init($0, code: settings.code(ofToken: $0.tokenID), version: version)
            })
    }
}

extension DescribeDelegationTokenRequest {
    /// The distinct principals whose tokens are requested, or `nil` for all tokens.
    fileprivate var principals: [String]? {
        owners.map { Array(UTF8Set($0.map { "\($0.principalType):\($0.principalName)" })) }
    }
}

extension DescribeDelegationTokenResponse.DescribedDelegationToken {
    fileprivate init(_ token: DelegationTokenRecord, code: [UInt8], version: Int16) {
        let owner = Principal(token.owner) ?? .anonymous
        let requester = version >= 3 ? Principal(token.requester) ?? .anonymous : nil
        self.init(
            principalType: owner.type, principalName: owner.name,
            tokenRequesterPrincipalType: requester?.type ?? "",
            tokenRequesterPrincipalName: requester?.name ?? "",
            issueTimestamp: token.issueTimestamp,
            expiryTimestamp: token.expirationTimestamp, maxTimestamp: token.maxTimestamp,
            tokenID: token.tokenID, hmac: code,
            renewers: token.renewers.compactMap { Principal($0) }.map {
                .init(principalType: $0.type, principalName: $0.name)
            })
    }
}
