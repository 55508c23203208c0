import KafkaText

/// An HTTP proxy, which forwards requests, or tunnels them for an `https` URL.
package struct ProxyServer: Sendable {
    /// The status with which a proxy rejects the credentials.
    static let denialStatus = 407

    let address: HostPort
    /// The header with the credentials, if there are any.
    let headers: [(String, String)]

    /// - Parameter user: `nil` or empty for a proxy without authentication.
    package init(_ address: HostPort, user: String? = nil, password: String? = nil) {
        self.address = address
        guard let user, !user.isEmpty else {
            headers = []
            return
        }
        let credentials = Base64.encode(Array("\(user):\(password ?? "")".utf8))
        headers = [("Proxy-Authorization", "Basic \(credentials)")]
    }
}

extension HTTPFailure {
    /// A proxy has rejected the credentials, or their absence.
    static let proxyDenial = HTTPFailure(
        .invalidRequest, "the proxy requires a valid user name and password")
}
