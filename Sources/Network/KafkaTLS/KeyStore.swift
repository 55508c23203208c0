public import NIOSSL

/// A private key and its certificate chain (`ssl.keystore.*`).
public struct KeyStore: Sendable {
    /// The certificate chain, starting with the key's own certificate.
    public let chain: [NIOSSLCertificate]
    public let privateKey: NIOSSLPrivateKey

    /// Loads a key store.
    ///
    /// - Parameters:
    ///   - certificates: the chain, and the key unless `key` provides it.
    ///   - password: the password of a PKCS12 or JKS store (`ssl.keystore.password`).
    ///   - keyPassword: the password of an encrypted PEM key, or of a JKS key that has its own
    ///     (`ssl.key.password`).
    public init(
        _ certificates: StoreSource, key: StoreSource? = nil, password: String?,
        keyPassword: String?
    ) throws(StoreError) {
        switch try StoreContents(of: certificates) {
        case .pkcs12(let bytes):
            let bundle = try PKCS12.bundle(bytes, password, certificates)
            self.init(chain: bundle.certificateChain, privateKey: bundle.privateKey)
        case .jks(let bytes):
            let store = try JavaStore(bytes, password: password, name: certificates.name)
            guard let entry = store.entries.first(where: { $0.key != nil }) else {
                throw StoreError("there is no private key in \(certificates.name)")
            }
            let key = try store.privateKey(of: entry, password: keyPassword ?? password ?? "")
            do {
                self.init(
                    chain: try entry.certificates.map { try .init(bytes: $0, format: .der) },
                    privateKey: try .init(bytes: key, format: .der))
            } catch {
                throw StoreError(
                    "the private key or a certificate in \(certificates.name) is corrupt")
            }
        case .pem(let pem):
            guard case .pem(let keyPEM) = try key.map(StoreContents.init) ?? .pem(pem) else {
                throw StoreError(
                    "a private key that is separate from its certificate must be in PEM format")
            }
            self.init(
                chain: try Self.certificates(in: pem, certificates),
                privateKey: try Self.privateKey(in: keyPEM, keyPassword, key ?? certificates))
        }
    }

    /// Loads a PEM certificate chain and an unencrypted DER private key from two files.
    package init(certificateFile: String, derKeyFile: String) throws(StoreError) {
        guard let key = try? NIOSSLPrivateKey(file: derKeyFile, format: .der) else {
            throw StoreError(
                "\(derKeyFile) cannot be read, or is not an unencrypted DER private key")
        }
        let chain = try TrustStore(.file(certificateFile), password: nil).certificates
        self.init(chain: chain, privateKey: key)
    }

    private init(chain: [NIOSSLCertificate], privateKey: NIOSSLPrivateKey) {
        self.chain = chain
        self.privateKey = privateKey
    }

    fileprivate static func certificates(
        in pem: [UInt8], _ source: StoreSource
    ) throws(StoreError) -> [NIOSSLCertificate] {
        guard let found = try? NIOSSLCertificate.fromPEMBytes(pem), !found.isEmpty else {
            throw StoreError("there is no valid certificate in \(source.name)")
        }
        return found
    }

    private static func privateKey(
        in pem: [UInt8], _ password: String?, _ source: StoreSource
    ) throws(StoreError) -> NIOSSLPrivateKey {
        do {
            return try NIOSSLPrivateKey(bytes: pem, format: .pem) { (answer: ([UInt8]) -> Void) in
                answer(Array((password ?? "").utf8))
            }
        } catch {
            let isEncrypted = String(decoding: pem, as: UTF8.self).contains("ENCRYPTED")
            throw StoreError(
                isEncrypted
                    ? "ssl.key.password does not decrypt the private key in \(source.name)"
                    : "there is no valid private key in \(source.name)")
        }
    }
}

/// The certificates of trusted certificate authorities (`ssl.truststore.*`).
public struct TrustStore: Sendable {
    public let certificates: [NIOSSLCertificate]

    /// - Parameter password: the password of a PKCS12 or JKS store (`ssl.truststore.password`).
    public init(_ source: StoreSource, password: String?) throws(StoreError) {
        switch try StoreContents(of: source) {
        case .pem(let pem): certificates = try KeyStore.certificates(in: pem, source)
        case .pkcs12(let bytes):
            certificates =
                PKCS12.hasKey(bytes)
                ? try PKCS12.bundle(bytes, password, source).certificateChain
                : try Self.decoded(PKCS12.trusted(bytes, password, source), source)
        case .jks(let bytes):
            let store = try JavaStore(bytes, password: password, name: source.name)
            certificates = try Self.decoded(
                store.entries.compactMap(\.certificates.first), source)
        }
    }

    private static func decoded(
        _ certificates: [[UInt8]], _ source: StoreSource
    ) throws(StoreError) -> [NIOSSLCertificate] {
        let found = certificates.compactMap { try? NIOSSLCertificate(bytes: $0, format: .der) }
        guard found.count == certificates.count, !found.isEmpty else {
            throw StoreError("there is no valid certificate in \(source.name)")
        }
        return found
    }
}

private enum PKCS12 {
    /// Reads a store with NIOSSL, after checking for a private key: NIOSSL aborts the process on a
    /// store without one.
    static func bundle(
        _ bytes: [UInt8], _ password: String?, _ source: StoreSource
    ) throws(StoreError) -> NIOSSLPKCS12Bundle {
        guard hasKey(bytes) else {
            throw StoreError("there is no private key in \(source.name)")
        }
        do {
            return try NIOSSLPKCS12Bundle(buffer: bytes, passphrase: Array((password ?? "").utf8))
        } catch {
            throw locked(source)
        }
    }

    /// The certificates of a store without a private key, in DER.
    static func trusted(
        _ bytes: [UInt8], _ password: String?, _ source: StoreSource
    ) throws(StoreError) -> [[UInt8]] {
        do {
            return try TrustedPKCS12(bytes, password: password ?? "").certificates
        } catch TrustedPKCS12.Fault.outdated {
            throw StoreError(
                "\(source.name) uses legacy encryption such as RC2 or Triple DES, which is not "
                    + "supported. Convert it to PEM: openssl pkcs12 -nokeys -legacy -in "
                    + "\(source.name) -out trusted.pem")
        } catch {
            throw locked(source)
        }
    }

    private static func locked(_ source: StoreSource) -> StoreError {
        StoreError("cannot open \(source.name): the password is wrong or the file is corrupt")
    }

    /// Returns whether a PKCS12 store has a private key, encrypted or not, by searching its bytes
    /// for the OID of a key bag (RFC 7292, 4.2: 1.2.840.113549.1.12.10.1.1 and .2). Key bags are
    /// not inside encrypted contents, whereas certificate bags usually are.
    static func hasKey(_ bytes: [UInt8]) -> Bool {
        let keyBag: [UInt8] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x0C, 0x0A, 0x01]
        return bytes.indices.dropLast(keyBag.count).contains {
            bytes[$0] == keyBag[0] && bytes[$0...].starts(with: keyBag)
                && (1...2).contains(bytes[$0 + keyBag.count])
        }
    }
}

extension StoreSource {
    /// The name to use in messages. It never includes inline contents.
    var name: String {
        switch self {
        case .file(let path): path
        case .text: "the inline value"
        }
    }
}
