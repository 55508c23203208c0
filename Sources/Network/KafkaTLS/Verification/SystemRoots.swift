import CertificateFormats
import Foundation
import NIOSSL
import Synchronization

/// The certificate authorities that the operating system trusts. They are read on first use, and
/// again after they have changed.
package final class SystemRoots: Sendable {
    /// The roots in the locations of Debian, Fedora and macOS.
    package static let shared = SystemRoots(
        bundles: [
            "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
            "/etc/ssl/cert.pem",
        ], directory: "/etc/ssl/certs")

    private struct Loaded {
        var stamps: [FileStamp?] = []
        var roots: [X500Name: [X509Certificate]] = [:]
    }

    private let bundles: [String]
    private let directory: String
    private let loaded = Mutex(Loaded())

    /// - Parameters:
    ///   - bundles: PEM files, of which the first that exists is used.
    ///   - directory: has further PEM files, under the names that `openssl rehash` gives them.
    init(bundles: [String], directory: String) {
        self.bundles = bundles
        self.directory = directory
    }

    /// Returns the roots with a subject.
    func certificates(of subject: X500Name) -> [X509Certificate] {
        let stamps = (bundles + [directory]).map(FileStamp.init)
        return loaded.withLock { loaded in
            // An empty result may be due to a temporary lack of file descriptors.
            if loaded.stamps != stamps || loaded.roots.isEmpty {
                loaded = Loaded(stamps: stamps, roots: Dictionary(grouping: read(), by: \.subject))
            }
            return loaded.roots[subject, default: []]
        }
    }

    /// Skips unreadable files and certificates, so that a dangling link does not disable the rest.
    private func read() -> [X509Certificate] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        let hashed = names.sorted().filter { name in
            let parts = name.split(separator: ".")
            return parts.count == 2 && parts[0].count == 8 && parts[0].allSatisfy(\.isHexDigit)
                && UInt(parts[1]) != nil
        }
        let bundle = bundles.filter { FileStamp($0) != nil }.prefix(1)
        var seen: Set<NIOSSLCertificate> = []
        return (Array(bundle) + hashed.map { "\(directory)/\($0)" })
            .flatMap { (try? NIOSSLCertificate.fromPEMFile($0)) ?? [] }
            .filter { seen.insert($0).inserted }.compactMap { try? $0.parsed() }
    }
}
