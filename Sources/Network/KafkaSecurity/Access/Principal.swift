import KafkaText

/// A client identity as named in ACLs, such as `User:alice`.
public struct Principal: Hashable, Sendable, CustomStringConvertible {
    /// The principal type: `User`, unless a plug-in builds other types.
    @ComparedByBytes public private(set) var type: String
    @ComparedByBytes public private(set) var name: String

    /// The principal type of authenticated clients.
    public static let userType = "User"
    /// The principal of unauthenticated clients.
    public static let anonymous = Principal(user: "ANONYMOUS")
    /// The wildcard principal of ACLs.
    static let wildcardUser = "User:*"

    /// Creates a principal of type `User`.
    public init(user name: String) { self.init(type: Self.userType, name: name) }

    /// Creates a principal of any type.
    public init(type: String, name: String) {
        self.type = type
        self.name = name
    }

    /// Parses `type:name`, or returns `nil` if the colon is missing.
    public init?(_ text: String) {
        let parts = text.splitScalars(
            separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else { return nil }
        self.init(type: String(parts[0]), name: String(parts[1]))
    }

    public var description: String { "\(type):\(name)" }
}

/// The principal and host of a request's sender, on which authorization depends.
public final class Requester: Sendable {
    public let principal: Principal
    /// The client's address as a string.
    public let host: String
    /// Whether the client authenticated with a delegation token.
    public let usesToken: Bool
    let address: NetworkAddress?
    /// The principals of the ACLs that may apply to the requester.
    let aclPrincipals: [String]

    /// - Parameter host: an IP address.
    public init(_ principal: Principal, host: String, usesToken: Bool = false) {
        self.principal = principal
        self.host = host
        self.usesToken = usesToken
        address = NetworkAddress(host)
        // An ACL's principal type ends at the first colon, so no ACL names a type that has one.
        let isNamed = !principal.type.utf8.contains(UInt8(ascii: ":"))
        aclPrincipals = (isNamed ? [principal.description] : []) + [Principal.wildcardUser]
    }
}
