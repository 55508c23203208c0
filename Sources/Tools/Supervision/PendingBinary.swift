import Foundation

/// The complete binary, while a node that lacks its add-ons waits for it to be built (ADR 74).
package struct PendingBinary: Sendable {
    /// Why a command or a service is unavailable, and the remedy.
    package static let explanation =
        "Only the node has been built so far. 'make start' builds the other commands, the REST API "
        + "and the console in the background, and reports when they are ready; 'make build' builds "
        + "them too."
    /// The time between two checks of `isBuilt`, in ms.
    static let pollMs: Int32 = 500

    let path: String

    /// Expects `martlet` in the directory of the running binary.
    package init() {
        let own = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath()
        path = own.deletingLastPathComponent().appending(path: "martlet").path
    }

    /// Until the linker renames the finished file to `path`, that is at most a link to this binary.
    var isBuilt: Bool {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// Accepts an HTTP connection, and responds with 503. A browser then reloads the page until the
    /// console appears. Blocks for at most a second.
    static func rejectClient(of listener: Int32) {
        let client = accept(listener, nil, nil)
        guard client >= 0 else { return }
        defer { close(client) }
        var readable = pollfd(fd: client, events: Int16(POLLIN), revents: 0)
        guard poll(&readable, 1, 1000) > 0 else { return }
        // Closing a socket with unread bytes would reset the connection.
        var request = [UInt8](repeating: 0, count: 64 << 10)
        guard recv(client, &request, request.count, Int32(MSG_DONTWAIT)) > 0 else { return }
        let head = [
            "HTTP/1.1 503 Service Unavailable", "Content-Type: text/plain; charset=utf-8",
            "Content-Length: \(explanation.utf8.count + 1)", "Retry-After: 10", "Refresh: 10",
            "Connection: close",
        ]
        let response = head.joined(separator: "\r\n") + "\r\n\r\n\(explanation)\n"
        // A client that has gone needs no response.
        _ = send(client, response, response.utf8.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
    }
}
