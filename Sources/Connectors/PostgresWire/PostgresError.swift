/// An error reported by a PostgreSQL server, or a failure to communicate with it.
public enum PostgresError: Error, Sendable {
    /// An error from the server, with its SQLSTATE.
    case server(code: String, message: String, detail: String?, hint: String?)
    /// The connection could not be established or was lost.
    case disconnected(String)
    /// Authentication could not be completed, for example because of a missing password or an
    /// unsupported mechanism.
    case login(String)
    case malformed(String)
    /// A partitioned table has no partition for a row. The server reports this with the SQLSTATE of
    /// a check violation, although the row violates no constraint.
    case missingPartition(String)

    /// The SQLSTATE.
    public var code: String? { if case .server(let code, _, _, _) = self { code } else { nil } }

    /// Whether a retry may succeed, for example because the server is restarting, out of resources
    /// or blocked by another session.
    public var isRetriable: Bool {
        switch self {
        case .disconnected: true
        case .login, .malformed, .missingPartition: false
        case .server(let code, _, _, _):
            // Connection errors, transaction conflicts, insufficient resources, operator
            // intervention, a slot still held by its previous reader, and the timeouts of locks and
            // transactions.
            ["08", "40", "53", "57"].contains(code.prefix(2))
                || ["55006", "55P03", "25P03", "25P04"].contains(code)
        }
    }

    /// Whether the server has rejected the user or the password.
    package var isAuthenticationFailure: Bool { code?.hasPrefix("28") == true }

    /// Whether the server has rejected the credentials, or the user lacks a privilege.
    package var isDenial: Bool { isAuthenticationFailure || code == "42501" }

    /// Parses the body of an ErrorResponse.
    init(_ body: [UInt8]) {
        var fields: [UInt8: String] = [:]
        var reader = MessageReader(body)
        while let kind = try? reader.integer(UInt8.self), kind != 0, let text = try? reader.text() {
            fields[kind] = text
        }
        guard fields[UInt8(ascii: "R")] != "ExecFindPartition" else {
            self = .missingPartition(fields[UInt8(ascii: "M")] ?? "")
            return
        }
        self = .server(
            code: fields[UInt8(ascii: "C")] ?? "", message: fields[UInt8(ascii: "M")] ?? "",
            detail: fields[UInt8(ascii: "D")], hint: fields[UInt8(ascii: "H")])
    }
}

extension PostgresError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .server(let code, let message, let detail, let hint):
            ["PostgreSQL error: \(message) (\(code))", detail, hint].compactMap { $0 }
                .joined(separator: "; ")
        case .missingPartition(let message): "\(message): create the partition"
        case .disconnected(let reason): "PostgreSQL is unavailable: \(reason)"
        case .login(let reason): "cannot authenticate to PostgreSQL: \(reason)"
        case .malformed(let reason): "invalid response from PostgreSQL: \(reason)"
        }
    }
}
