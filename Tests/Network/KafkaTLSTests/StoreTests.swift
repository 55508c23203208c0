import Foundation
import NIOSSL
import Testing

@testable import KafkaTLS

/// Tests loading keys and certificates in their common formats.
@Suite struct StoreTests {
    private let files: StoreFiles

    init() throws { files = try StoreFiles() }

    private func keyStore(
        _ name: String, password: String? = nil, keyPassword: String? = nil
    ) throws -> KeyStore {
        try KeyStore(
            .file(files.path(name)), password: password, keyPassword: keyPassword)
    }

    /// Checks that a server could use the store, that is, that its key and certificate match.
    private func works(_ store: KeyStore) throws -> Bool {
        _ = try NIOSSLContext(
            configuration: .makeServerConfiguration(
                certificateChain: store.chain.map { .certificate($0) },
                privateKey: .privateKey(store.privateKey)))
        return true
    }

    private func reason(_ body: () throws -> Void) -> String {
        #expect(throws: StoreError.self, performing: body)?.description ?? ""
    }

    @Test(arguments: [
        ("store.pem", nil, nil), ("store.p12", "sesame", nil), ("named.jks", "sesame", nil),
        ("locked.pem", nil, "sesame"), ("old-lock.pem", nil, "sesame"),
        ("from-p12.pem", nil, "sesame"),
    ])
    func loadsEveryStoreFormat(_ name: String, password: String?, keyPassword: String?) throws {
        let store = try keyStore(name, password: password, keyPassword: keyPassword)
        #expect(store.chain.count == 1)
        #expect(try works(store))
    }

    /// Covers PEM files as editors, mail programs and `.properties` files reformat them.
    @Test func acceptsEveryPEMLayout() throws {
        let text = try String(contentsOfFile: files.path("store.pem"), encoding: .utf8)
        let spellings: [(String, String.Encoding)] = [
            (text.replacingOccurrences(of: "\n", with: "\r\n"), .utf8),
            ("\u{FEFF}" + text, .utf8), ("\u{FEFF}" + text, .utf16LittleEndian),
            ("notes\n\n" + text.replacingOccurrences(of: "\n", with: "\n   "), .utf8),
            (text.replacingOccurrences(of: "\n", with: " "), .utf8),
        ]
        for (spelling, encoding) in spellings {
            let path = files.path("spelled.pem")
            try #require(spelling.data(using: encoding)).write(to: URL(fileURLWithPath: path))
            #expect(try works(keyStore("spelled.pem")))
        }
        let oneLine = StoreSource.text(text.replacingOccurrences(of: "\n", with: " "))
        #expect(try works(KeyStore(oneLine, key: oneLine, password: nil, keyPassword: nil)))
    }

    @Test func loadsTrustStores() throws {
        for (name, password) in [
            ("store.pem", nil), ("store.p12", "sesame"), ("trusted.p12", "sesame"),
        ] {
            let store = try TrustStore(.file(files.path(name)), password: password)
            #expect(store.certificates.count == 1)
        }
    }

    private static func golden(_ name: String) -> StoreSource {
        .file(
            URL(fileURLWithPath: #filePath).deletingLastPathComponent()
                .appendingPathComponent("Golden/\(name)").path)
    }

    /// Uses stores written by Java 17's `keytool`: `node.jks`, whose key has a separate password,
    /// and its certificate alone in each format.
    @Test func loadsJavaStores() throws {
        let node = Self.golden("node.jks")
        let store = try KeyStore(node, password: "sesame", keyPassword: "of its own")
        #expect(try works(store))
        #expect(
            reason { _ = try KeyStore(node, password: "sesame", keyPassword: nil) }
                .contains("ssl.key.password does not decrypt"))
        for name in ["node.jks", "trusted.jks", "trusted.p12"] {
            let source = Self.golden(name)
            #expect(try TrustStore(source, password: "sesame").certificates == store.chain)
            #expect(
                reason { _ = try TrustStore(source, password: "open") }
                    .contains("the password is wrong"))
        }
        // Without a password Java does not check the digest either.
        #expect(
            try TrustStore(Self.golden("trusted.jks"), password: nil).certificates == store.chain)
        #expect(
            try TrustStore(Self.golden("legacy.p12"), password: "sesame").certificates.count == 1)
    }

    @Test func namesAMissingPassword() {
        #expect(reason { _ = try keyStore("store.p12") }.contains("so set its password"))
        for name in ["locked.pem", "old-lock.pem"] {
            #expect(reason { _ = try keyStore(name) }.contains("set ssl.key.password"))
        }
    }

    @Test func explainsHowToConvertADERCertificate() throws {
        let path = files.path("certificate.der")
        try Data(keyStore("store.pem").chain[0].toDERBytes()).write(to: URL(fileURLWithPath: path))
        #expect(
            reason { _ = try TrustStore(.file(path), password: nil) }.contains("x509 -inform der"))
    }

    @Test func namesKeysThatNIOSSLCannotUse() throws {
        #expect(reason { _ = try keyStore("ed448.pem") }.contains("has the type Ed448"))
        #expect(reason { _ = try keyStore("agreement.pem") }.contains("digitalSignature"))
    }

    @Test func limitsTheSizeOfAFile() throws {
        // A JKS store without entries, followed by zeros.
        var bytes = Data([0xFE, 0xED, 0xFE, 0xED]) + Data(count: StoreContents.maxBytes - 4)
        try bytes.write(to: URL(fileURLWithPath: files.path("large.jks")))
        #expect(reason { _ = try keyStore("large.jks") }.contains("there is no private key"))
        bytes.append(0)
        try bytes.write(to: URL(fileURLWithPath: files.path("large.jks")))
        #expect(reason { _ = try keyStore("large.jks") }.contains("exceeds the limit"))
    }

    @Test func explainsUnusableStores() throws {
        #expect(reason { _ = try keyStore("store.p12", password: "open") }.contains("password"))
        #expect(reason { _ = try keyStore("store.p12") }.contains("password"))
        #expect(
            reason { _ = try keyStore("locked.pem", keyPassword: "open") }
                .contains("ssl.key.password"))
        #expect(reason { _ = try keyStore("certificate.pem") }.contains("private key"))
        #expect(reason { _ = try keyStore("nothing.pem") }.contains("No such file"))
        #expect(reason { _ = try keyStore(".") }.contains("directory"))
        #expect(
            reason { _ = try keyStore("trusted.p12", password: "sesame") }.contains("private key"))
        try Data([0xFE, 0xED, 0xFE, 0xED, 0, 0, 0, 2]).write(
            to: URL(fileURLWithPath: files.path("old.jks")))
        #expect(reason { _ = try keyStore("old.jks") }.contains("is truncated"))
        #expect(
            reason { _ = try TrustStore(.text("secret"), password: nil) }
                == "the inline value is neither PEM "
                + "(-----BEGIN CERTIFICATE-----) nor a PKCS12 or JKS store"
        )
    }

    @Test(arguments: [
        (
            "sslError([Error: 1 error:100000f7:SSL routines:OPENSSL_internal:WRONG_VERSION_NUMBER at x])",
            "WRONG_VERSION_NUMBER"
        ),
        ("something else", "something else"),
    ])
    func extractsBoringSSLErrorNames(text: String, name: String) {
        struct Failure: Error, CustomStringConvertible { let description: String }
        #expect(TLSFailure.name(of: Failure(description: text)) == name)
        #expect(TLSFailure.reason(ofClient: NIOSSLError.uncleanShutdown) == nil)
    }
}

/// A key and its certificate generated by `openssl`, in a directory that is removed on deinit.
private final class StoreFiles {
    private let directory: URL

    init() throws {
        directory = FileManager.default.temporaryDirectory.appendingPathComponent(
            "martlet-stores-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/bin/sh")
        process.currentDirectoryURL = directory
        process.standardError = FileHandle.nullDevice
        process.arguments = [
            "-ec",
            """
            openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=localhost \
                -keyout key.pem -out certificate.pem
            cat key.pem certificate.pem > store.pem
            openssl pkcs8 -topk8 -in key.pem -passout pass:sesame -out key8.pem
            cat key8.pem certificate.pem > locked.pem
            openssl rsa -traditional -aes128 -in key.pem -passout pass:sesame -out old-key.pem
            cat certificate.pem old-key.pem > old-lock.pem
            openssl pkcs12 -export -in store.pem -passout pass:sesame -out store.p12
            cp store.p12 named.jks
            openssl req -x509 -newkey ed448 -nodes -subj /CN=a -keyout - > ed448.pem
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a \
                -addext keyUsage=keyAgreement -keyout - > agreement.pem
            openssl pkcs12 -in store.p12 -passin pass:sesame -passout pass:sesame -out from-p12.pem
            openssl pkcs12 -export -nokeys -in certificate.pem -passout pass:sesame -out trusted.p12
            """,
        ]
        try process.run()
        process.waitUntilExit()
        try #require(process.terminationStatus == 0)
    }

    deinit { try? FileManager.default.removeItem(at: directory) }

    func path(_ name: String) -> String { directory.appendingPathComponent(name).path }
}
