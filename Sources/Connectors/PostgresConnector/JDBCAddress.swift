import KafkaSecurity

extension PostgresAddress {
    /// Reads `jdbc:postgresql://host:port/database?key=value&…`, where all but the database may be
    /// left out.
    ///
    /// - Throws: `PostgresError.login` saying what is wrong.
    init(jdbc text: String, user: String?, password: Secret?) throws {
        let start = "jdbc:postgresql:"
        guard text.hasPrefix(start) else {
            throw JDBCError("it has to begin with \(start)//, for only PostgreSQL works here")
        }
        var rest = text.dropFirst(start.count)
        var pairs: [String: String] = [:]
        if let question = rest.firstIndex(of: "?") {
            for pair in rest[rest.index(after: question)...].split(separator: "&") {
                let parts = pair.split(
                    separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                pairs[String(parts[0])] = parts.count > 1 ? Self.unescaped(parts[1]) : ""
            }
            rest = rest[..<question]
        }
        (host, port, database) = ("localhost", 5432, "")
        if rest.hasPrefix("//") {
            let parts = rest.dropFirst(2).split(
                separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            let server = parts[0]
            database = parts.count > 1 ? Self.unescaped(parts[1]) : ""
            guard !server.contains(",") else { throw JDBCError("give one server, not several") }
            let colon = server.lastIndex(of: ":").flatMap { server.hasSuffix("]") ? nil : $0 }
            let name = server[..<(colon ?? server.endIndex)]
            if !name.isEmpty {
                host = String(name.hasPrefix("[") ? name.dropFirst().dropLast() : name)
            }
            if let colon {
                guard let number = UInt16(server[server.index(after: colon)...]) else {
                    throw JDBCError("its port is no number")
                }
                port = Int(number)
            }
        } else {
            database = Self.unescaped(rest)
        }
        let name = user ?? pairs["user"] ?? ""
        guard !name.isEmpty else { throw JDBCError("give connection.user") }
        self.user = name
        self.password = password ?? pairs["password"].map { Secret($0) }
        if database.isEmpty { database = name }
        if let mode = pairs["sslmode"] {
            guard let encryption = Encryption(rawValue: mode) else {
                throw JDBCError("there is no sslmode=\(mode)")
            }
            self.encryption = encryption
        }
        rootCertificate = pairs["sslrootcert"]
        certificate = pairs["sslcert"]
        key = pairs["sslkey"]
    }

    private static func unescaped(_ text: Substring) -> String {
        var bytes: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            let digits = String(decoding: rest.prefix(2), as: UTF8.self)
            if byte == UInt8(ascii: "%"), digits.utf8.count == 2,
                let value = UInt8(digits, radix: 16)
            {
                bytes.append(value)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

/// What is wrong with a JDBC address.
struct JDBCError: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}
