import CertificateFormats
import KafkaText

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// Where keys and certificates are: in a file, or in the configuration itself (KIP-651).
public enum StoreSource: Sendable, Equatable {
    /// A PEM, PKCS12, JKS or JCEKS file. The format is detected regardless of the file name and
    /// `ssl.keystore.type`.
    case file(String)
    /// PEM text that is given directly as a config value.
    case text(String)

    /// The name to use in messages. It never includes inline contents.
    var name: String {
        switch self {
        case .file(let path): path
        case .text: "the inline value"
        }
    }
}

/// The reason why keys or certificates cannot be used, with the remedy.
public struct StoreError: Error, Equatable, CustomStringConvertible {
    public let description: String

    package init(_ description: String) { self.description = description }

    /// Describes a `FormatError` or `WrongPassword` from reading the store `name`.
    init(_ error: any Error, reading name: String) {
        switch error as? FormatError {
        case .unsupported(let feature):
            description =
                "\(name) uses \(feature), which is not supported. Convert a store with keytool "
                + "-importkeystore -srckeystore FILE -srcalias ALIAS -destkeystore new.p12, or a "
                + "PEM key with openssl pkcs8 -topk8 -v2 aes256 -in FILE"
        case .tooLarge(let limit): description = "\(name) exceeds the limit of \(limit)"
        case .malformed: description = "\(name) is truncated or corrupt"
        case nil: description = "cannot open \(name): the password is wrong or the file is corrupt"
        }
    }
}

/// A store's contents, with the format detected from its first bytes.
enum StoreContents {
    case pem(PEM)
    /// The entries of a PKCS12, JKS or JCEKS store.
    case entries([StoreEntry])

    /// The maximum size of a file. A bundle of all public CAs has about 200 KiB.
    static let maxBytes = 16 << 20

    /// - Parameter password: verifies and decrypts a store. As in Java, its integrity is not
    ///   verified without one.
    init(of source: StoreSource, password: String?) throws(StoreError) {
        switch source {
        case .text(let text): self = .pem(try PEM(text, name: source.name))
        case .file(let path):
            let bytes = try Self.bytes(of: path)
            // A PKCS12 store starts with a sequence whose length has the long form.
            let isPKCS12 = bytes.count > 1 && bytes[0] == 0x30 && bytes[1] >= 0x80
            if isPKCS12 || JavaStore.isFormat(of: bytes) {
                do { self = .entries(try Self.entries(in: bytes, password)) } catch {
                    if (try? X509Certificate(bytes)) != nil {
                        throw StoreError(
                            "\(path) is a DER certificate, not a store: convert it with openssl "
                                + "x509 -inform der -in \(path) -out certificate.pem")
                    }
                    if password == nil, !(error is FormatError) {
                        throw StoreError(
                            "cannot open \(path): it is encrypted, so set its password")
                    }
                    throw StoreError(error, reading: path)
                }
            } else {
                self = .pem(try PEM(String(fileBytes: bytes), name: path))
            }
        }
    }

    /// Returns the certificates of a PEM file, or the first certificate of each entry.
    func certificates() throws(StoreError) -> [X509Certificate] {
        switch self {
        case .pem(let pem): try pem.certificates()
        case .entries(let entries): entries.compactMap(\.chain.first)
        }
    }

    private static func entries(in bytes: [UInt8], _ text: String?) throws -> [StoreEntry] {
        let password = StorePassword(text ?? "")
        if JavaStore.isFormat(of: bytes) {
            guard text == nil || password.verifies(javaStore: bytes) else { throw WrongPassword() }
            return try JavaStore(bytes).entries
        }
        let store = try PKCS12Store(bytes)
        guard text?.isEmpty != false || password.verifies(store) else { throw WrongPassword() }
        return try store.entries { try password.decrypt($0) }
    }

    private static func bytes(of path: String) throws(StoreError) -> [UInt8] {
        guard let file = fopen(path, "rb") else { throw readError(path, errno) }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var part = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = fread(&part, 1, part.count, file)
            bytes += part[..<count]
            guard bytes.count <= maxBytes else {
                throw StoreError(FormatError.tooLarge("\(maxBytes) bytes"), reading: path)
            }
            if count == part.count { continue }
            guard ferror(file) == 0 else { throw readError(path, errno) }
            return bytes
        }
    }

    private static func readError(_ path: String, _ code: Int32) -> StoreError {
        StoreError("\(path) cannot be read: \(strerror(code).map { String(cString: $0) } ?? "")")
    }
}
