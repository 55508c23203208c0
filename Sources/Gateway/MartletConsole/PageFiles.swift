import CConsolePage
import Hummingbird
import NIOCore

/// The console's static files, which are embedded in the binary.
struct PageFiles: Sendable {
    /// Content types by file extension.
    private static let types: [Substring: String] = [
        "css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8",
        "svg": "image/svg+xml",
    ]

    private static func text(of name: String) -> String? {
        console_page_file(name).map(String.init(cString:))
    }

    /// The index page, including the token that mutating requests must send.
    private let index: String

    /// - Parameter prefix: the path before `/console` in the page's links.
    init(token: String, prefix: String = "", isReadOnly: Bool = false) {
        let parts = Self.text(of: "index.html")?.split(separator: "TOKEN", maxSplits: 1) ?? []
        precondition(parts.count == 2, "index.html has no placeholder for the CSRF token")
        index = "\(parts[0])\(token)\(parts[1])"
            .replacing("READ_ONLY", with: "\(isReadOnly)").replacing("PREFIX", with: prefix)
    }

    /// Returns a static file, or the index page for any other path under `/console`.
    ///
    /// - Throws: `ConsoleError` 404 for an unknown file.
    func response(_ path: String) throws(ConsoleError) -> Response {
        let prefix = "/console/files/"
        guard path.hasPrefix(prefix) else {
            return Self.response(index, "text/html; charset=utf-8", "no-store")
        }
        let name = String(path.dropFirst(prefix.count))
        guard let type = Self.types[name.drop { $0 != "." }.dropFirst()],
            let text = Self.text(of: name)
        else { throw ConsoleError(404, "console file \(path) not found") }
        return Self.response(text, type, "no-cache")
    }

    private static func response(_ text: String, _ type: String, _ cache: String) -> Response {
        Response(
            status: .ok, headers: [.contentType: type, .cacheControl: cache],
            body: .init(byteBuffer: ByteBuffer(string: text)))
    }
}
