import KafkaText

/// Who does something, as access rules name them: `User:alice`.
public struct Principal: Hashable, Sendable, CustomStringConvertible {
    /// `User`, as long as no plug-in names principals otherwise.
    @ComparedByBytes public private(set) var type: String
    @ComparedByBytes public private(set) var name: String

    /// The type of those who log in.
    public static let userType = "User"
    /// Whoever has not logged in.
    public static let anonymous = Principal(user: "ANONYMOUS")
    /// In a rule: everybody.
    static let everybody = Principal(user: "*")

    /// A user.
    public init(user name: String) { self.init(type: Self.userType, name: name) }

    /// A principal of any type.
    public init(type: String, name: String) {
        self.type = type
        self.name = name
    }

    /// `nil` for a text that is not a type and a name with a colon between them.
    public init?(_ text: String) {
        let parts = text.splitScalars(
            separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else { return nil }
        self.init(type: String(parts[0]), name: String(parts[1]))
    }

    public var description: String { "\(type):\(name)" }
}

/// Who asks for something, and from where: what access depends on.
public final class Requester: Sendable {
    public let principal: Principal
    /// The client's address as text.
    public let host: String
    /// Whether the client has logged in by a delegation token.
    public let usesToken: Bool
    let address: NetworkAddress?

    /// - Parameter host: an IP address.
    public init(_ principal: Principal, host: String, usesToken: Bool = false) {
        self.principal = principal
        self.host = host
        self.usesToken = usesToken
        address = NetworkAddress(host)
    }
}
