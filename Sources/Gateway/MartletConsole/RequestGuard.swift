import Hummingbird
import KafkaText

/// The type of an HTTP header name, which Hummingbird does not export directly.
typealias HeaderName = HTTPFields.Element.Name

/// Prevents cross-site request forgery, and keeps the console's page from running or loading
/// foreign content.
struct RequestGuard: Sendable {
    private static let tokenHeader = field("X-Martlet-Token")
    private static let originHeader = field("Origin")
    private static let siteHeader = field("Sec-Fetch-Site")

    /// Headers set on every response. Trusted Types prevent scripts from turning strings into
    /// markup.
    static let headers: [(HeaderName, String)] = [
        (
            .contentSecurityPolicy,
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
                + "connect-src 'self'; base-uri 'none'; form-action 'none'; "
                + "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
        ),
        (.xContentTypeOptions, "nosniff"), (field("X-Frame-Options"), "DENY"),
        (field("Referrer-Policy"), "same-origin"),
        (field("Cross-Origin-Resource-Policy"), "same-origin"),
        (field("Cross-Origin-Opener-Policy"), "same-origin"),
    ]

    /// The CSRF token, known only to the console's page and regenerated at each start.
    let token: String
    /// The allowed host names besides `localhost` and IP addresses; nil allows any.
    private let hosts: Set<String>?

    init(hosts: Set<String>? = nil) {
        self.hosts = hosts
        token = Hex.encode((0..<16).map { _ in UInt8.random(in: .min ... .max) })
    }

    /// - Parameter authority: the `host:port` that the browser requested.
    /// - Throws: `ConsoleError` 403 if the host name is not allowed.
    func checkHost(_ authority: String?) throws(ConsoleError) {
        guard let hosts, let authority, !authority.hasPrefix("[") else { return }
        let name = authority.prefix { $0 != ":" }.lowercased()
        let isAddress = name.allSatisfy { $0.isNumber || $0 == "." }
        guard isAddress || name == "localhost" || hosts.contains(name) else {
            throw ConsoleError(
                403, "the console does not accept the host name '\(name)'",
                remedy:
                    "Open it as localhost, or bind the gateway to an address other than loopback.")
        }
    }

    /// - Throws: `ConsoleError` 403 for a cross-site request, or for a mutating request with the
    ///   wrong origin or token.
    func check(_ request: Request) throws(ConsoleError) {
        let site = request.headers[Self.siteHeader]
        guard site == nil || site == "same-origin" || site == "none" else {
            throw ConsoleError(403, "cross-site requests to the console are not allowed")
        }
        guard request.method != .get, request.method != .head else { return }
        let origin = request.headers[Self.originHeader] ?? ""
        let host = origin.split(separator: "/", omittingEmptySubsequences: false).dropFirst(2).first
        guard let host, let authority = request.head.authority, host == authority else {
            throw ConsoleError(
                403,
                "a request that changes data needs an Origin header that matches the console's "
                    + "host; got "
                    + (origin.isEmpty ? "none" : "'\(origin)'"),
                remedy: "If there is a proxy, configure it to forward the Host header unchanged.")
        }
        guard request.headers[Self.tokenHeader] == token else {
            throw ConsoleError(
                403, "the page's CSRF token is invalid, probably because the console was restarted",
                remedy: "Reload the page.")
        }
    }

    private static func field(_ name: String) -> HeaderName {
        guard let name = HeaderName(name) else {
            preconditionFailure("\(name) is not a valid HTTP header name")
        }
        return name
    }
}
