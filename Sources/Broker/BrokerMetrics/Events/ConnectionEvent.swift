/// Events about a node's client connections.
public enum ConnectionEvent: Sendable {
    /// - Parameter isRoutine: whether the closure is expected, or its cause has its own event.
    case closed(UInt64, reason: String, isRoutine: Bool = false)
    case failed(UInt64, reason: String)
    /// The client reset the connection, as when its process ends.
    case reset(address: String)
    /// - Parameter limit: the config with its value; `nil` if file descriptors are short.
    case refused(address: String, limit: (key: String, value: Int)?)
    /// TLS with a client has failed.
    case tlsFailed(address: String, listener: String, reason: String)
    case certificateRenewed(listener: String)
    case certificateNotRenewed(listener: String, reason: String)
    /// The OAuth provider's keys (JWKS) could not be loaded; the previous keys stay in use.
    case signingKeysNotLoaded(source: String, reason: String)
    /// The node has switched to these dynamic TLS and SASL configs.
    case securityConfigsApplied([String])
    /// A request to change dynamic TLS or SASL configs was rejected, for a reason that the client
    /// must not see.
    case securityConfigsRejected(reason: String)
    case auditNotWritten(path: String, reason: String)
    /// These listeners accept any client that can reach them, without authentication.
    case openListeners([String])
    /// The operating system denied the scheduling requested for a thread that serves connections.
    case priorityNotChanged(reason: String)

    var message: EventMessage {
        switch self {
        case .closed(let id, let reason, let isRoutine):
            Self.message(
                "connection-closed", "connection closed: \(reason)",
                [("connection", "\(id)"), ("reason", reason)], level: isRoutine ? .debug : .warn)
        case .failed(let id, let reason):
            Self.message(
                "connection-failed", "connection failed: \(reason)",
                [("connection", "\(id)"), ("reason", reason)])
        case .reset(let address):
            Self.message(
                "connection-reset", "Connection from \(address) was reset", [("address", address)],
                level: .debug)
        case .refused(let address, nil):
            Self.message(
                "connection-refused",
                "rejected a connection from \(address): the process is running out of file "
                    + "descriptors; find the client that holds many connections, or raise the "
                    + "limit (LimitNOFILE=, ulimit -Hn)",
                [("address", address), ("limit", "file descriptors")])
        case .refused(let address, (let key, let value)?):
            Self.message(
                "connection-refused",
                "rejected a connection from \(address): the limit \(key)=\(value) was reached",
                [("address", address), ("limit", key), ("value", "\(value)")])
        case .tlsFailed(let address, let listener, let reason):
            Self.message(
                "tls-failed", "TLS with \(address) failed on listener \(listener): \(reason)",
                [("address", address), ("listener", listener), ("reason", reason)])
        case .auditNotWritten(let path, let reason):
            EventMessage(
                "audit-not-written", .connections, .error,
                "cannot write the audit log \(path) (martlet.audit.log); entries were lost: "
                    + "\(reason)",
                [("path", path), ("reason", reason)])
        case .openListeners(let names):
            Self.message(
                "open-listener",
                "any client that can reach \(names.joined(separator: ", ")) has access, because "
                    + "neither TLS nor SASL is enabled. Bind to localhost, or run 'martlet "
                    + "secure init'",
                [("listeners", names.joined(separator: ","))])
        case .priorityNotChanged(let reason):
            Self.message(
                "priority-kept",
                "cannot change the scheduling priority of a network thread: \(reason)",
                [("reason", reason)], level: .info)
        case .certificateRenewed(let listener):
            Self.message(
                "certificate-renewed",
                "reloaded the TLS key and certificate files of listener \(listener); new "
                    + "connections use them",
                [("listener", listener)], level: .info)
        case .certificateNotRenewed(let listener, let reason):
            Self.message(
                "certificate-not-renewed",
                "cannot reload the TLS files of listener \(listener); the previous keys and "
                    + "certificates stay in use: \(reason)",
                [("listener", listener), ("reason", reason)])
        case .signingKeysNotLoaded(let source, let reason):
            Self.message(
                "jwks-not-loaded",
                "cannot load the OAuth signing keys from \(source), will retry: \(reason)",
                [("source", source), ("reason", reason)])
        case .securityConfigsRejected(let reason):
            Self.message(
                "security-configs-rejected", "rejected a change of dynamic configs: \(reason)",
                [("reason", reason)])
        case .securityConfigsApplied(let names):
            Self.message(
                "security-configs-applied",
                "new connections use these dynamic configs: [\(names.joined(separator: ", "))]",
                [("configs", names.joined(separator: ", "))], level: .info)
        }
    }

    private static func message(
        _ name: String, _ text: String, _ fields: [(name: String, value: String)],
        level: EventLevel = .warn
    ) -> EventMessage {
        EventMessage(name, .connections, level, text, fields)
    }
}
