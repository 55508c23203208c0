import Foundation

/// The scheme, host and base path of a service's URL.
package struct ServiceAddress: Sendable {
    let scheme: String
    /// The host, including the port unless it is the scheme's default.
    private(set) var host: String
    /// The path without a trailing slash; empty for the root.
    private var prefix: String

    /// Returns nil unless `url` is an HTTP or HTTPS URL with a host.
    package init?(_ url: String) {
        guard let parts = URLComponents(string: url), let scheme = parts.scheme?.lowercased(),
            ["http", "https"].contains(scheme), let name = parts.host, !name.isEmpty
        else { return nil }
        self.scheme = scheme
        host = name
        if let port = parts.port, port != (scheme == "http" ? 80 : 443) { host += ":\(port)" }
        prefix = parts.path
        while prefix.hasSuffix("/") { prefix.removeLast() }
    }

    /// Returns the address of a bucket at this endpoint.
    ///
    /// - Parameter usesPathStyle: whether the bucket's name is in the path instead of the host.
    func bucket(_ name: String, usesPathStyle: Bool) -> ServiceAddress {
        var address = self
        if usesPathStyle { address.prefix += "/\(name)" } else { address.host = "\(name).\(host)" }
        return address
    }

    /// Returns the path of a resource, or the base path if `key` is empty.
    func path(_ key: String) -> String {
        key.isEmpty ? (prefix.isEmpty ? "/" : prefix) : "\(prefix)/\(key)"
    }
}
