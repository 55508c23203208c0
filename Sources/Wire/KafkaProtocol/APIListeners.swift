/// The kinds of listener that serve an API.
public struct APIListeners: OptionSet, Sendable {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }
    /// Listeners of brokers, to which clients connect.
    public static let broker = APIListeners(rawValue: 1)
    /// Listeners of controllers (`controller.listener.names`).
    public static let controller = APIListeners(rawValue: 2)
}

extension APIKey {
    /// Returns the `RequestHeader` version for a request of `version`: 2 if it is flexible,
    /// otherwise 1. The API version need not be valid.
    public func requestHeaderVersion(for version: Int16) -> Int16 {
        isFlexible(version) ? 2 : 1
    }

    /// Returns the `ResponseHeader` version for a response of `version`: 1 if it is flexible,
    /// otherwise 0. Always 0 for ApiVersions, since the client does not yet know which versions the
    /// server supports (KIP-511).
    public func responseHeaderVersion(for version: Int16) -> Int16 {
        self != .apiVersions && isFlexible(version) ? 1 : 0
    }

    /// Whether `version` has compact lengths and tagged fields.
    public func isFlexible(_ version: Int16) -> Bool {
        guard let first = firstFlexibleVersion else { return false }
        return version >= first
    }
}
