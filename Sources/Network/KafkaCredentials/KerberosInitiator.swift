import Dispatch
import KafkaSecurity
import KafkaText

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// Starts Kerberos authentications with tickets from a ticket cache or a keytab.
///
/// With a keytab, the library keeps the tickets in memory and requests a new ticket-granting ticket
/// when half of its lifetime has passed. A ticket cache is read again for each authentication.
struct KerberosInitiator: Sendable {
    private let library: KerberosLibrary
    private let settings: KerberosClientSettings
    /// The name of the in-memory cache for the keytab's tickets, which all clients with the same
    /// principal and keytab share.
    private let memoryCache: String

    /// Runs the requests to the KDC, which block. It is serial, because they update shared caches.
    private static let queue = DispatchQueue(label: "martlet.kerberos")
    /// The maximum time in the queue. Without it, the requests of connections that have timed out
    /// would accumulate while the KDC is unreachable.
    private static let queueTimeout = Duration.seconds(30)

    /// - Throws: `SaslSettingError` if the library is missing or a keytab cannot be read.
    init(
        _ settings: KerberosClientSettings, _ properties: JavaSystemProperties
    ) throws(SaslSettingError) {
        if let kdc = properties["java.security.krb5.kdc"] {
            throw SaslSettingError(
                key: "java.security.krb5.kdc", value: kdc,
                "it is not supported: list the KDC in a file named by java.security.krb5.conf")
        }
        self.settings = settings
        memoryCache = "MEMORY:martlet \(settings.principal ?? "") \(settings.sources)"
        do throws(DataError) {
            library = try KerberosLibrary(properties)
            if case .keytab(let path)? = settings.sources.first {
                _ = try CredentialFile.read(path)
            }
        } catch { throw SaslSettingError(key: "sasl.mechanism", value: "GSSAPI", "\(error)") }
    }

    /// Obtains a ticket for the service on `host`, and calls `completion` on another thread.
    func start(for host: String, _ completion: @escaping CredentialSource.Completion) {
        let deadline = ContinuousClock.now + Self.queueTimeout
        Self.queue.async {
            guard .now < deadline else {
                return completion(.failure(.unusableCredentials("the KDC does not respond")))
            }
            var reasons: [String] = []
            for source in settings.sources {
                do throws(DataError) {
                    return completion(.success(.kerberos(try context(for: host, from: source))))
                } catch { reasons.append("\(error)") }
            }
            let service = "\(settings.serviceName)/\(host)"
            let reason = reasons.joined(separator: "; ")
            completion(
                .failure(.unusableCredentials("no Kerberos ticket for \(service): \(reason)")))
        }
    }

    private func context(
        for host: String, from source: KerberosClientSettings.Source
    ) throws(DataError) -> KerberosContext {
        let store: [(String, String)] =
            switch source {
            case .ticketCache(let path): path.map { [("ccache", $0)] } ?? []
            case .keytab(let path): [("client_keytab", path), ("ccache", memoryCache)]
            }
        let session = KerberosSession(library)
        try session.acquireCredentials(of: settings.principal, from: store)
        let request = try session.start(service: "\(settings.serviceName)@\(host)")
        return KerberosContext(
            request: request, confirm: { session.confirm($0) }, unwrap: { session.unwrap($0) },
            wrap: { session.wrap($0) })
    }
}

/// The GSS-API objects of one authentication, which are released with it.
private final class KerberosSession: @unchecked Sendable {
    // Sendable: the initiator's queue uses it first, and then only one connection's state machine.
    private let library: KerberosLibrary
    private var client: KerberosLibrary.Handle?
    private var credentials: KerberosLibrary.Handle?
    private var service: KerberosLibrary.Handle?
    private var context: KerberosLibrary.Handle?

    /// Mutual authentication, sequence checks and integrity, as RFC 4752 requires.
    private static let flags: UInt32 = 2 | 8 | 32
    /// `GSS_C_INITIATE`
    private static let initiate: Int32 = 1

    init(_ library: KerberosLibrary) { self.library = library }

    deinit {
        var minor: KerberosLibrary.Status = 0
        if context != nil { _ = library.deleteContext(&minor, &context, nil) }
        if credentials != nil { _ = library.releaseCredentials(&minor, &credentials) }
        if service != nil { _ = library.releaseName(&minor, &service) }
        if client != nil { _ = library.releaseName(&minor, &client) }
    }

    /// - Parameter store: the keys and values that select the cache and the keytab.
    func acquireCredentials(of principal: String?, from store: [(String, String)]) throws(DataError)
    {
        if let principal { client = try name(principal, type: library.principalNameType) }
        // `gss_key_value_set_desc` is a count and a pointer to pairs of C strings.
        var strings = store.flatMap { [strdup($0.0), strdup($0.1)] }
        defer { for string in strings { free(string) } }
        var minor: KerberosLibrary.Status = 0
        var handle: KerberosLibrary.Handle?
        let major = strings.withUnsafeMutableBytes { pairs in
            var set = (count: UInt32(store.count), pairs: pairs.baseAddress)
            return withUnsafeMutablePointer(to: &set) {
                library.acquireCredentials(
                    &minor, client, 0, library.kerberosMechanisms, Self.initiate,
                    store.isEmpty ? nil : UnsafeMutableRawPointer($0), &handle, nil, nil)
            }
        }
        credentials = handle
        guard major == 0 else { throw DataError(library.reason(major, minor)) }
    }

    /// Returns the first message for `service@host`. It may request tickets from the KDC.
    func start(service: String) throws(DataError) -> [UInt8] {
        self.service = try name(service, type: library.serviceNameType)
        return try step([], expecting: KerberosLibrary.continueNeeded)
    }

    func confirm(_ response: [UInt8]) -> Result<[UInt8], SaslError> {
        do throws(DataError) { return .success(try step(response, expecting: 0)) } catch {
            return .failure(.unacceptableChallenge("Kerberos cannot verify the server: \(error)"))
        }
    }

    func unwrap(_ message: [UInt8]) -> Result<[UInt8], SaslError> {
        library.unwrapped(message, in: context).mapError { .unacceptableChallenge("\($0)") }
    }

    func wrap(_ message: [UInt8]) -> Result<[UInt8], SaslError> {
        library.wrapped(message, in: context).mapError { .unusableCredentials("\($0)") }
    }

    private func step(
        _ message: [UInt8], expecting status: KerberosLibrary.Status
    ) throws(DataError) -> [UInt8] {
        var minor: KerberosLibrary.Status = 0
        var handle: KerberosLibrary.Handle? = context
        let (major, response) = library.receiving { output in
            library.lending(message) { input in
                library.initiate(
                    &minor, credentials, &handle, service, nil, Self.flags, 0, nil, input, nil,
                    output, nil, nil)
            }
        }
        context = handle
        guard major == status else { throw DataError(library.reason(major, minor)) }
        return response
    }

    private func name(
        _ text: String, type: KerberosLibrary.Handle
    ) throws(DataError) -> KerberosLibrary.Handle? {
        var minor: KerberosLibrary.Status = 0
        var name: KerberosLibrary.Handle?
        let major = library.lending(Array(text.utf8)) {
            library.importName(&minor, $0, type, &name)
        }
        guard major == 0 else { throw DataError("\(text): \(library.reason(major, minor))") }
        return name
    }
}
