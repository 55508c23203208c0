import CertificateFormats
import KafkaText

/// The textual encoding of keys and certificates between lines of dashes (RFC 7468).
struct PEM {
    /// The name of the source, for messages.
    let name: String
    private let blocks: [(label: Substring, body: Substring)]

    /// Extracts the PEM blocks from `text`.
    ///
    /// Input may have leading whitespace, other line endings and notes between blocks, and in a
    /// `.properties` file it may all be on one line.
    init(_ text: String, name: String) throws(StoreError) {
        self.name = name
        blocks = text.matches(of: /(?s)-----BEGIN ([A-Z0-9 ]+)-----(.+?)-----END \1-----/)
            .map { (label: $0.1, body: $0.2) }
        guard !blocks.isEmpty else {
            throw StoreError(
                "\(name) is neither PEM (-----BEGIN CERTIFICATE-----) nor a PKCS12 or JKS store")
        }
    }

    /// Encodes one block.
    init(label: Substring, _ bytes: [UInt8], name: String) {
        self.name = name
        blocks = [(label, Base64.encode(bytes)[...])]
    }

    /// The blocks with the line layout that BoringSSL requires.
    var text: String {
        var lines: [Substring] = []
        for (label, body) in blocks {
            lines.append("-----BEGIN \(label)-----")
            if body.contains(":") {
                // An encrypted key in OpenSSL's legacy format starts with header lines, the last of
                // which is empty.
                let all = body.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
                lines += all.dropFirst().dropLast().map { $0.drop(while: \.isWhitespace) }
            } else {
                var rest = Substring(body.filter { !$0.isWhitespace })
                while !rest.isEmpty {
                    lines.append(rest.prefix(64))
                    rest = rest.dropFirst(64)
                }
            }
            lines.append("-----END \(label)-----")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Returns the certificates in their order, at least one.
    func certificates() throws(StoreError) -> [X509Certificate] {
        let bodies = blocks.filter { $0.label.hasSuffix("CERTIFICATE") }.map(\.body)
        guard let found = try? bodies.map({ try X509Certificate(Self.bytes($0)) }), !found.isEmpty
        else { throw StoreError("there is no valid certificate in \(name)") }
        return found
    }

    /// Returns the first private key if it is in encrypted PKCS #8 format.
    func encryptedKey() throws(StoreError) -> PasswordEncrypted? {
        guard let key = blocks.first(where: { $0.label.hasSuffix("PRIVATE KEY") }),
            key.label == "ENCRYPTED PRIVATE KEY"
        else { return nil }
        do { return try PasswordEncrypted(privateKey: ASN1Value(Self.bytes(key.body))) } catch {
            throw StoreError(error, reading: name)
        }
    }

    private static func bytes(_ body: Substring) throws -> [UInt8] {
        guard let bytes = Base64.decodeAnyVariant(body.filter { !$0.isWhitespace }) else {
            throw FormatError.malformed
        }
        return bytes
    }
}
