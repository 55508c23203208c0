package import KafkaProtocol
package import KafkaSASL

/// An error that makes a connection unusable.
package enum ConnectionFault: Error, Equatable {
    /// A response cannot be decoded.
    case malformed(APIKey, String)
    /// The peer supports no version of the API that this side supports.
    case notServed(APIKey)
    /// The peer returned an error code for ApiVersions, SaslHandshake or SaslAuthenticate.
    case refused(APIKey, code: Int16, message: String?)
    case mechanismRefused(String, offered: [String])
    case login(SaslError)
}

extension ConnectionFault: CustomStringConvertible {
    package var description: String {
        switch self {
        case .malformed(let key, let reason): "malformed \(key.name) response: \(reason)"
        case .notServed(let key): "the peer supports no compatible version of \(key.name)"
        case .refused(let key, let code, let message):
            "the \(key.name) request was rejected: \(message ?? KafkaError(code: code).name)"
        case .mechanismRefused(let mechanism, let offered):
            "the peer does not enable the SASL mechanism \(mechanism); it enables "
                + "\(offered.joined(separator: ", "))"
        case .login(let error): "\(error)"
        }
    }
}
