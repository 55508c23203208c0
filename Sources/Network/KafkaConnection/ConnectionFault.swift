package import KafkaProtocol
package import KafkaSASL

/// An error that makes a connection unusable.
package enum ConnectionFault: Error, Equatable {
    /// A response cannot be decoded.
    case malformed(APIKey, String)
    /// The peer supports no version of the API that this side supports.
    case notServed(APIKey)
    /// One of the connection's own setup requests failed with an error code.
    case refused(APIKey, code: Int16, message: String?)
    case mechanismRefused(SaslMechanism, offered: [String])
    case login(SaslError)
}

extension ConnectionFault: CustomStringConvertible {
    package var description: String {
        switch self {
        case .malformed(let key, let reason): "a malformed answer to \(key.name): \(reason)"
        case .notServed(let key): "it serves no version of \(key.name) that is spoken here"
        case .refused(let key, let code, let message):
            "\(key.name) refused: \(message ?? KafkaError(code: code).name)"
        case .mechanismRefused(let mechanism, let offered):
            "it does not take \(mechanism.rawValue), but \(offered.joined(separator: ", "))"
        case .login(let error): "\(error)"
        }
    }
}
