import KafkaSecurity
import KafkaText

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// The system's Kerberos library (MIT GSS-API). It is not linked, but loaded at run time when a
/// listener or a client uses GSSAPI.
package struct KerberosLibrary: @unchecked Sendable {
    // Sendable: holds only pointers to functions of a library that is never unloaded.
    package typealias Status = UInt32
    package typealias Handle = UnsafeMutableRawPointer

    /// `gss_buffer_desc`
    struct Buffer {
        var length = 0
        var value: UnsafeMutableRawPointer?
    }

    package typealias Register = @convention(c) (UnsafePointer<CChar>) -> Status
    package typealias Accept =
        @convention(c) (
            UnsafeMutablePointer<Status>, UnsafeMutablePointer<Handle?>, Handle?,
            UnsafeMutableRawPointer, UnsafeMutableRawPointer?, UnsafeMutablePointer<Handle?>,
            UnsafeMutableRawPointer?, UnsafeMutableRawPointer, UnsafeMutablePointer<UInt32>?,
            UnsafeMutablePointer<UInt32>?, UnsafeMutablePointer<Handle?>?
        ) -> Status
    typealias Wrap =
        @convention(c) (
            UnsafeMutablePointer<Status>, Handle?, Int32, UInt32, UnsafeMutableRawPointer,
            UnsafeMutablePointer<Int32>?, UnsafeMutableRawPointer
        ) -> Status
    typealias Unwrap =
        @convention(c) (
            UnsafeMutablePointer<Status>, Handle?, UnsafeMutableRawPointer, UnsafeMutableRawPointer,
            UnsafeMutablePointer<Int32>?, UnsafeMutablePointer<UInt32>?
        ) -> Status
    package typealias DisplayName =
        @convention(c) (
            UnsafeMutablePointer<Status>, Handle?, UnsafeMutableRawPointer,
            UnsafeMutablePointer<Handle?>?
        ) -> Status
    typealias DisplayStatus =
        @convention(c) (
            UnsafeMutablePointer<Status>, Status, Int32, Handle?, UnsafeMutablePointer<UInt32>,
            UnsafeMutableRawPointer
        ) -> Status
    typealias ReleaseBuffer =
        @convention(c) (
            UnsafeMutablePointer<Status>, UnsafeMutableRawPointer
        ) -> Status
    package typealias ReleaseHandle =
        @convention(c) (
            UnsafeMutablePointer<Status>, UnsafeMutablePointer<Handle?>
        ) -> Status
    package typealias DeleteContext =
        @convention(c) (
            UnsafeMutablePointer<Status>, UnsafeMutablePointer<Handle?>, UnsafeMutableRawPointer?
        ) -> Status
    typealias ImportName =
        @convention(c) (
            UnsafeMutablePointer<Status>, UnsafeMutableRawPointer, Handle,
            UnsafeMutablePointer<Handle?>
        ) -> Status
    typealias AcquireCredentials =
        @convention(c) (
            UnsafeMutablePointer<Status>, Handle?, UInt32, Handle?, Int32, UnsafeMutableRawPointer?,
            UnsafeMutablePointer<Handle?>, UnsafeMutablePointer<Handle?>?,
            UnsafeMutablePointer<UInt32>?
        ) -> Status
    typealias Initiate =
        @convention(c) (
            UnsafeMutablePointer<Status>, Handle?, UnsafeMutablePointer<Handle?>, Handle?, Handle?,
            UInt32, UInt32, UnsafeMutableRawPointer?, UnsafeMutableRawPointer,
            UnsafeMutablePointer<Handle?>?, UnsafeMutableRawPointer, UnsafeMutablePointer<UInt32>?,
            UnsafeMutablePointer<UInt32>?
        ) -> Status
    typealias CreateContext = @convention(c) (UnsafeMutablePointer<Handle?>) -> Int32
    typealias FreeContext = @convention(c) (Handle?) -> Void
    typealias GetRealm =
        @convention(c) (Handle?, UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>) -> Int32

    /// `GSS_S_CONTINUE_NEEDED`
    package static let continueNeeded: Status = 1

    package let register: Register
    package let accept: Accept
    let wrap: Wrap
    let unwrap: Unwrap
    package let displayName: DisplayName
    let displayStatus: DisplayStatus
    let releaseBuffer: ReleaseBuffer
    package let releaseName: ReleaseHandle
    package let deleteContext: DeleteContext
    let importName: ImportName
    let acquireCredentials: AcquireCredentials
    let releaseCredentials: ReleaseHandle
    let initiate: Initiate
    /// The object identifiers for `name@REALM` and `service@host`, and the set with only
    /// Kerberos 5.
    let principalNameType: Handle
    let serviceNameType: Handle
    let kerberosMechanisms: Handle
    private let createContext: CreateContext
    private let freeContext: FreeContext
    private let getRealm: GetRealm

    #if canImport(Glibc)
        private static let file = "libgssapi_krb5.so.2"
        private static let packages = "libgssapi-krb5-2 (Debian) or krb5-libs (Fedora)"
    #else
        private static let file = "libgssapi_krb5.2.2.dylib"
        private static let packages = "krb5 (Homebrew) and add it to DYLD_LIBRARY_PATH"
    #endif

    /// Loads the library, and points it to the file in `java.security.krb5.conf` if that is set.
    ///
    /// - Throws: `DataError` if the library is not installed.
    package init(_ properties: JavaSystemProperties) throws(DataError) {
        if let path = properties["java.security.krb5.conf"],
            getenv("KRB5_CONFIG").map({ String(cString: $0) }) != path
        {
            setenv("KRB5_CONFIG", path, 1)
        }
        guard let library = dlopen(Self.file, RTLD_NOW) else {
            throw DataError(
                "GSSAPI requires \(Self.file), which cannot be loaded: install "
                    + "\(Self.packages), or use another SASL mechanism")
        }
        func symbol(_ name: String) throws(DataError) -> Handle {
            guard let symbol = dlsym(library, name) else {
                throw DataError("\(Self.file) lacks \(name): install the MIT Kerberos 5 library")
            }
            return symbol
        }
        func function<Function>(_ name: String, _: Function.Type) throws(DataError) -> Function {
            unsafeBitCast(try symbol(name), to: Function.self)
        }
        register = try function("krb5_gss_register_acceptor_identity", Register.self)
        accept = try function("gss_accept_sec_context", Accept.self)
        wrap = try function("gss_wrap", Wrap.self)
        unwrap = try function("gss_unwrap", Unwrap.self)
        displayName = try function("gss_display_name", DisplayName.self)
        displayStatus = try function("gss_display_status", DisplayStatus.self)
        releaseBuffer = try function("gss_release_buffer", ReleaseBuffer.self)
        releaseName = try function("gss_release_name", ReleaseHandle.self)
        deleteContext = try function("gss_delete_sec_context", DeleteContext.self)
        importName = try function("gss_import_name", ImportName.self)
        acquireCredentials = try function("gss_acquire_cred_from", AcquireCredentials.self)
        releaseCredentials = try function("gss_release_cred", ReleaseHandle.self)
        initiate = try function("gss_init_sec_context", Initiate.self)
        principalNameType = try symbol("GSS_KRB5_NT_PRINCIPAL_NAME").load(as: Handle.self)
        serviceNameType = try symbol("GSS_C_NT_HOSTBASED_SERVICE").load(as: Handle.self)
        kerberosMechanisms = try symbol("gss_mech_set_krb5").load(as: Handle.self)
        createContext = try function("krb5_init_context", CreateContext.self)
        freeContext = try function("krb5_free_context", FreeContext.self)
        getRealm = try function("krb5_get_default_realm", GetRealm.self)
    }

    /// The `default_realm` of the Kerberos configuration; `nil` if it has none.
    package var defaultRealm: String? {
        var context: Handle?
        guard createContext(&context) == 0 else { return nil }
        defer { freeContext(context) }
        var realm: UnsafeMutablePointer<CChar>?
        guard getRealm(context, &realm) == 0, let realm else { return nil }
        defer { free(realm) }
        return String(cString: realm)
    }

    /// Returns `message` with an integrity code of an established context.
    package func wrapped(_ message: [UInt8], in context: Handle?) -> Result<[UInt8], DataError> {
        var minor: Status = 0
        let (major, bytes) = receiving { output in
            lending(message) { wrap(&minor, context, 0, 0, $0, nil, output) }
        }
        return major == 0 ? .success(bytes) : .failure(DataError(reason(major, minor)))
    }

    /// Verifies the integrity code of `message`, and returns its content.
    package func unwrapped(_ message: [UInt8], in context: Handle?) -> Result<[UInt8], DataError> {
        var minor: Status = 0
        let (major, bytes) = receiving { output in
            lending(message) { unwrap(&minor, context, $0, output, nil, nil) }
        }
        return major == 0 ? .success(bytes) : .failure(DataError(reason(major, minor)))
    }

    /// Calls `body` with a `gss_buffer_desc` that points to `bytes`.
    package func lending<Result>(
        _ bytes: [UInt8], _ body: (UnsafeMutableRawPointer) -> Result
    ) -> Result {
        var bytes = bytes
        return bytes.withUnsafeMutableBytes { raw in
            var buffer = Buffer(length: raw.count, value: raw.baseAddress)
            return withUnsafeMutableBytes(of: &buffer) { body($0.baseAddress.unsafelyUnwrapped) }
        }
    }

    /// Calls `body` with an output buffer. Returns its status and a copy of the bytes that the
    /// library allocated.
    package func receiving(
        _ body: (UnsafeMutableRawPointer) -> Status
    ) -> (status: Status, bytes: [UInt8]) {
        var buffer = Buffer()
        let status = withUnsafeMutableBytes(of: &buffer) {
            body($0.baseAddress.unsafelyUnwrapped)
        }
        let bytes = Array(UnsafeRawBufferPointer(start: buffer.value, count: buffer.length))
        var minor: Status = 0
        _ = withUnsafeMutableBytes(of: &buffer) {
            releaseBuffer(&minor, $0.baseAddress.unsafelyUnwrapped)
        }
        return (status, bytes)
    }

    /// Returns the library's error message for a major and minor status.
    package func reason(_ major: Status, _ minor: Status) -> String {
        // Status type 1 is a GSS-API error, and 2 is a Kerberos error.
        [(major, Int32(1)), (minor, Int32(2))].filter { $0.0 != 0 }.map { code, kind in
            var ignored: Status = 0
            var more: UInt32 = 0
            let (_, text) = receiving { displayStatus(&ignored, code, kind, nil, &more, $0) }
            return String(decoding: text, as: UTF8.self)
        }.joined(separator: ": ")
    }
}
