import Glibc
import KafkaText

/// Where keys and certificates are: in a file, or in the configuration itself (KIP-651).
public enum StoreSource: Sendable, Equatable {
    /// A PEM, PKCS12 or JKS file. The format is detected regardless of the file name and
    /// `ssl.keystore.type`.
    case file(String)
    /// PEM text that is given directly as a config value.
    case text(String)
}

/// The reason why keys or certificates cannot be used, with the remedy.
public struct StoreError: Error, Equatable, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }
}

/// A store's contents, with the format detected from its first bytes.
enum StoreContents {
    /// PEM, normalized for BoringSSL.
    case pem([UInt8])
    case pkcs12([UInt8])
    case jks([UInt8])

    init(of source: StoreSource) throws(StoreError) {
        switch source {
        case .text(let text): self = .pem(try PEM.normalized(text, name: "the inline value"))
        case .file(let path): try self.init(path, try Self.bytes(of: path))
        }
    }

    private init(_ path: String, _ bytes: [UInt8]) throws(StoreError) {
        if bytes.starts(with: JavaStore.magic) {
            self = .jks(bytes)
        } else if bytes.first == 0x30 {  // DER begins with a sequence.
            self = .pkcs12(bytes)
        } else {
            self = .pem(try PEM.normalized(String(fileBytes: bytes), name: path))
        }
    }

    private static func bytes(of path: String) throws(StoreError) -> [UInt8] {
        guard let file = fopen(path, "rb") else { throw readError(path, errno) }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var part = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = fread(&part, 1, part.count, file)
            bytes += part[..<count]
            if count == part.count { continue }
            guard ferror(file) == 0 else { throw readError(path, errno) }
            return bytes
        }
    }

    private static func readError(_ path: String, _ code: Int32) -> StoreError {
        StoreError("\(path) cannot be read: \(strerror(code).map { String(cString: $0) } ?? "")")
    }
}

/// The textual encoding of keys and certificates between lines of dashes (RFC 7468).
enum PEM {
    /// Extracts the PEM blocks from `text`, with the line layout that BoringSSL requires.
    ///
    /// Input may have leading whitespace, other line endings and notes between blocks, and in a
    /// `.properties` file it may all be on one line.
    static func normalized(_ text: String, name: String) throws(StoreError) -> [UInt8] {
        var lines: [Substring] = []
        let blocks = /(?s)-----BEGIN ([A-Z0-9 ]+)-----(.+?)-----END \1-----/
        for match in text.matches(of: blocks) {
            lines.append("-----BEGIN \(match.1)-----")
            if match.2.contains(":") {
                // An encrypted key in OpenSSL's legacy format starts with header lines, the last of
                // which is empty.
                let body = match.2.split(
                    omittingEmptySubsequences: false, whereSeparator: \.isNewline)
                lines += body.dropFirst().dropLast().map { $0.drop(while: \.isWhitespace) }
            } else {
                var rest = Substring(match.2.filter { !$0.isWhitespace })
                while !rest.isEmpty {
                    lines.append(rest.prefix(64))
                    rest = rest.dropFirst(64)
                }
            }
            lines.append("-----END \(match.1)-----")
        }
        guard !lines.isEmpty else {
            throw StoreError(
                "\(name) is neither PEM (-----BEGIN CERTIFICATE-----) nor a PKCS12 or JKS store")
        }
        return Array((lines.joined(separator: "\n") + "\n").utf8)
    }
}
