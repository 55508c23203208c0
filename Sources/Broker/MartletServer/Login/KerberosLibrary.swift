import BrokerCore
import Glibc

/// The system's Kerberos library (MIT GSS-API). It is not linked, but loaded at run time when a
/// listener enables GSSAPI.
struct KerberosLibrary: @unchecked Sendable {
    // Sendable: holds only pointers to functions of a library that is never unloaded.
    typealias Status = UInt32
    typealias Handle = UnsafeMutableRawPointer

    /// `gss_buffer_desc`
    struct Buffer {
        var length = 0
        var value: UnsafeMutableRawPointer?
    }

    typealias Register = @convention(c) (UnsafePointer<CChar>) -> Status
    typealias Accept =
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
    typealias DisplayName =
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
    typealias ReleaseHandle =
        @convention(c) (
            UnsafeMutablePointer<Status>, UnsafeMutablePointer<Handle?>
        ) -> Status
    typealias DeleteContext =
        @convention(c) (
            UnsafeMutablePointer<Status>, UnsafeMutablePointer<Handle?>, UnsafeMutableRawPointer?
        ) -> Status

    let register: Register
    let accept: Accept
    let wrap: Wrap
    let unwrap: Unwrap
    let displayName: DisplayName
    let displayStatus: DisplayStatus
    let releaseBuffer: ReleaseBuffer
    let releaseName: ReleaseHandle
    let deleteContext: DeleteContext

    private static let file = "libgssapi_krb5.so.2"

    /// - Throws: `NodeError` if the library is not installed.
    init() throws(NodeError) {
        guard let library = dlopen(Self.file, RTLD_NOW) else {
            throw NodeError(
                "GSSAPI requires \(Self.file), which cannot be loaded: install libgssapi-krb5-2 "
                    + "(Debian) or krb5-libs (Fedora), or remove GSSAPI from "
                    + "sasl.enabled.mechanisms")
        }
        func function<Function>(_ name: String, _: Function.Type) throws(NodeError) -> Function {
            guard let symbol = dlsym(library, name) else {
                throw NodeError(
                    "\(Self.file) lacks the function \(name): install the MIT Kerberos 5 library")
            }
            return unsafeBitCast(symbol, to: Function.self)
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
    }

    /// Calls `body` with a `gss_buffer_desc` that points to `bytes`.
    func lending<Result>(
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
    func receiving(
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
    func reason(_ major: Status, _ minor: Status) -> String {
        // Status type 1 is a GSS-API error, and 2 is a Kerberos error.
        [(major, Int32(1)), (minor, Int32(2))].filter { $0.0 != 0 }.map { code, kind in
            var (ignored, more): (Status, UInt32) = (0, 0)
            let (_, text) = receiving { displayStatus(&ignored, code, kind, nil, &more, $0) }
            return String(decoding: text, as: UTF8.self)
        }.joined(separator: ": ")
    }
}
