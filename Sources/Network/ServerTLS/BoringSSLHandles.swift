internal import CNIOBoringSSL
import KafkaTLS
import NIOSSL

// NIOSSL keeps its BoringSSL objects private, so they are found by reflection (ADR 34). A NIOSSL
// version that stores them differently causes an error, never a weaker configuration. Each pointer
// is valid as long as the object that it was taken from.

private func pointer(_ value: Any?, in type: String) throws(StoreError) -> OpaquePointer {
    guard let pointer = value as? OpaquePointer else {
        throw StoreError(
            "this version of NIOSSL is not supported, because its \(type) has changed: build with "
                + "the version that Martlet's Package.swift names")
    }
    return pointer
}

extension NIOSSLContext {
    /// Returns the `SSL_CTX`.
    func handle() throws(StoreError) -> OpaquePointer {
        try pointer(Mirror(reflecting: self).descendant("sslContext"), in: "NIOSSLContext")
    }
}

extension NIOSSLHandler {
    /// Returns the `SSL` of a client or server handler.
    func handle() throws(StoreError) -> OpaquePointer {
        let value = Mirror(reflecting: self).superclassMirror?.descendant("connection", "ssl")
        return try pointer(value, in: "NIOSSLHandler")
    }
}

extension NIOSSLPrivateKey {
    /// Returns the `EVP_PKEY`.
    func handle() throws(StoreError) -> OpaquePointer {
        let value = Mirror(reflecting: self).descendant("representation", "native")
        return try pointer(value, in: "NIOSSLPrivateKey")
    }
}

/// Copies the elements of a `STACK_OF(CRYPTO_BUFFER)`.
func contents(ofBuffers stack: OpaquePointer?) -> [[UInt8]] {
    (0..<sk_CRYPTO_BUFFER_num(stack)).map { index in
        let buffer = sk_CRYPTO_BUFFER_value(stack, index)
        return Array(
            UnsafeBufferPointer(start: CRYPTO_BUFFER_data(buffer), count: CRYPTO_BUFFER_len(buffer))
        )
    }
}

/// A slot in BoringSSL's objects that keeps a Swift object alive until they are freed.
struct Attachment {
    private let index: Int32

    /// The slots of an `SSL_CTX`.
    static let verifier = Attachment(index: SSL_CTX_get_ex_new_index(0, nil, nil, nil, release))
    static let selector = Attachment(index: SSL_CTX_get_ex_new_index(0, nil, nil, nil, release))
    /// The slot of an `SSL`.
    static let host = Attachment(index: SSL_get_ex_new_index(0, nil, nil, nil, release))

    private static var release:
        @convention(c) (
            UnsafeMutableRawPointer?, UnsafeMutableRawPointer?, OpaquePointer?, Int32, Int,
            UnsafeMutableRawPointer?
        ) -> Void
    {
        { _, object, _, _, _, _ in
            if let object { Unmanaged<AnyObject>.fromOpaque(object).release() }
        }
    }

    /// Attaches `object` to an `SSL_CTX`, and returns its address for use as a callback argument.
    func attach(_ object: AnyObject, toContext context: OpaquePointer) -> UnsafeMutableRawPointer {
        let address = Unmanaged.passRetained(object).toOpaque()
        let result = SSL_CTX_set_ex_data(context, index, address)
        precondition(result == 1, "BoringSSL is out of memory")
        return address
    }

    /// Attaches `object` to an `SSL`.
    func attach(_ object: AnyObject, toConnection connection: OpaquePointer) {
        let result = SSL_set_ex_data(connection, index, Unmanaged.passRetained(object).toOpaque())
        precondition(result == 1, "BoringSSL is out of memory")
    }

    /// Returns the object that is attached to an `SSL_CTX`.
    func object(ofContext context: OpaquePointer) -> AnyObject? {
        SSL_CTX_get_ex_data(context, index).map {
            Unmanaged<AnyObject>.fromOpaque($0).takeUnretainedValue()
        }
    }

    /// Returns the object that is attached to an `SSL`.
    func object(ofConnection connection: OpaquePointer) -> AnyObject? {
        SSL_get_ex_data(connection, index).map {
            Unmanaged<AnyObject>.fromOpaque($0).takeUnretainedValue()
        }
    }
}
