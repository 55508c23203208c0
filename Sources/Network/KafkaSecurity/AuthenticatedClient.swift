public import KafkaSASL

/// The identity of an authenticated client.
public struct AuthenticatedClient: Equatable, Sendable {
    public var principal: Principal
    /// Whether the client authenticated with a delegation token, which cannot be used to obtain
    /// further tokens.
    public var isByToken = false
    /// When the client's credential expires, in ms since 1970; `nil` for never.
    public var expiresAt: Int64?

    /// Creates the identity of an authenticated user.
    public init(_ principal: Principal) { self.principal = principal }
}

/// Client credentials that the SASL state machine leaves to its caller to verify, because that
/// requires fetching keys or calling a library.
public enum UnverifiedCredentials: Equatable, Sendable {
    /// A JSON web token and the authorization identity that the client requests.
    case bearerToken(Secret, identity: String)
    /// A Kerberos 5 message (RFC 4752).
    case kerberos([UInt8])
}

/// The result of verifying `UnverifiedCredentials`.
public enum VerificationResult: Equatable, Sendable {
    /// The client must respond to another challenge.
    case challenge([UInt8])
    /// The client is authenticated and receives a final message.
    case accepted(AuthenticatedClient, [UInt8])
    case refused(reason: String)
}
