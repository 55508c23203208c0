import Crypto

/// The client's side of the connection phase: capabilities, the switch to TLS, and authentication
/// with `mysql_native_password`, `caching_sha2_password`, `sha256_password` or, over TLS only,
/// `mysql_clear_password`.
package struct MySQLHandshake: Sendable {
    /// Whether to switch to TLS.
    package enum Encryption: Sendable { case disabled, preferred, required }

    /// The client's next action. All byte arrays are payloads without packet headers.
    package enum Step: Equatable, Sendable {
        case wait
        case send([UInt8])
        /// Send `request`, start TLS, and then send `response`.
        case startTLS(request: [UInt8], response: [UInt8])
        /// Send `secret`, encrypted by RSA-OAEP with SHA-1 under the public key in `pem`.
        case encrypt(secret: [UInt8], pem: String)
        case done
    }

    /// The maximum number of packets from the server before authentication must have ended.
    package static let maxPackets = 8
    private static let tlsCapability = 0x800
    /// LONG_PASSWORD, LONG_FLAG, PROTOCOL_41, TRANSACTIONS, SECURE_CONNECTION and PLUGIN_AUTH.
    private static let capabilities = 0x1 | 0x4 | 0x200 | 0x2000 | 0x8000 | 0x8_0000
    /// The collation utf8mb4_general_ci, which every supported server has.
    private static let utf8mb4: UInt8 = 45

    private let user: String
    private let password: [UInt8]
    private let encryption: Encryption
    private let retrievesPublicKey: Bool
    private var packets = 0
    private var isEncrypted = false
    private var expectsPublicKey = false
    private var plugin = ""
    private var nonce: [UInt8] = []

    /// - Parameter retrievesPublicKey: whether the password may be encrypted under a key that the
    ///   server sends over a plaintext connection.
    package init(user: String, password: String, encryption: Encryption, retrievesPublicKey: Bool) {
        self.user = user
        self.password = Array(password.utf8)
        self.encryption = encryption
        self.retrievesPublicKey = retrievesPublicKey
    }

    /// Consumes a payload from the server.
    package mutating func take(_ payload: ArraySlice<UInt8>) throws(MySQLError) -> Step {
        if payload.first == 0xff { throw MySQLError(packet: payload) }
        packets += 1
        guard packets <= Self.maxPackets else {
            throw .malformed("authentication takes more than \(Self.maxPackets) packets")
        }
        var reader = PacketReader(payload)
        if packets == 1 { return try greet(&reader) }
        switch try reader.byte() {
        case 0: return .done
        case 1: return try continueAuthentication(reader.rest())
        case 0xfe:
            plugin = reader.terminated().utf8String
            nonce = Array(reader.rest().prefix(20))
            return .send(try firstResponse())
        case let other: throw .malformed("unexpected packet \(other) during authentication")
        }
    }

    private mutating func greet(_ reader: inout PacketReader) throws(MySQLError) -> Step {
        guard try reader.byte() == 10 else { throw .malformed("expected a MySQL greeting") }
        _ = reader.terminated()
        try reader.skip(4)
        nonce = Array(try reader.take(8))
        try reader.skip(1)
        let offered = try reader.count(2)
        try reader.skip(5)
        let nonceSize = try reader.count(1)
        try reader.skip(10)
        nonce += try reader.take(max(13, nonceSize - 8)).prefix(12)
        // The server switches plug-ins if the account uses another one.
        let isSHA2 = reader.terminated().utf8String == "caching_sha2_password"
        plugin = isSHA2 ? "caching_sha2_password" : "mysql_native_password"
        isEncrypted = encryption != .disabled && offered & Self.tlsCapability != 0
        guard isEncrypted || encryption != .required else {
            throw .authentication("the server does not offer TLS, which database.ssl.mode requires")
        }
        var request: [UInt8] = []
        request.append(Self.capabilities | (isEncrypted ? Self.tlsCapability : 0), size: 4)
        request.append(1 << 30, size: 4)
        request.append(Self.utf8mb4)
        request += [UInt8](repeating: 0, count: 23)
        let proof = try firstResponse()
        var response = request + user.utf8
        response += [0, UInt8(proof.count)] + proof
        response += Array(plugin.utf8) + [0]
        return isEncrypted ? .startTLS(request: request, response: response) : .send(response)
    }

    private mutating func firstResponse() throws(MySQLError) -> [UInt8] {
        switch plugin {
        case "mysql_native_password":
            let hash = Array(Insecure.SHA1.hash(data: password))
            let mask = Insecure.SHA1.hash(data: nonce + Array(Insecure.SHA1.hash(data: hash)))
            return password.isEmpty ? [] : Self.xor(hash, Array(mask))
        case "caching_sha2_password":
            let hash = Array(SHA256.hash(data: password))
            let mask = SHA256.hash(data: Array(SHA256.hash(data: hash)) + nonce)
            return password.isEmpty ? [] : Self.xor(hash, Array(mask))
        case "sha256_password":
            return isEncrypted || password.isEmpty ? password + [0] : try requestPublicKey(1)
        case "mysql_clear_password":
            guard isEncrypted else {
                throw .authentication(
                    "the server requests the password in plaintext; set database.ssl.mode=required")
            }
            return password + [0]
        default:
            throw .authentication(
                "the account uses the plug-in \(plugin); use an account with "
                    + "caching_sha2_password or mysql_native_password")
        }
    }

    private mutating func continueAuthentication(
        _ data: ArraySlice<UInt8>
    ) throws(MySQLError) -> Step {
        if expectsPublicKey, !nonce.isEmpty {
            expectsPublicKey = false
            return .encrypt(secret: Self.xor(password + [0], nonce), pem: data.utf8String)
        }
        // 3 means that the server's cache accepted the digest, and 4 that it needs the password.
        guard plugin == "caching_sha2_password", data == [3] || data == [4] else {
            throw .malformed("unexpected authentication data for \(plugin)")
        }
        if data == [3] { return .wait }
        return .send(isEncrypted ? password + [0] : try requestPublicKey(2))
    }

    private mutating func requestPublicKey(_ request: UInt8) throws(MySQLError) -> [UInt8] {
        guard retrievesPublicKey else {
            throw .authentication(
                "\(plugin) needs TLS or the server's public key; enable TLS, or set "
                    + "database.allowPublicKeyRetrieval=true")
        }
        expectsPublicKey = true
        return [request]
    }

    private static func xor(_ bytes: [UInt8], _ mask: [UInt8]) -> [UInt8] {
        bytes.indices.map { bytes[$0] ^ mask[$0 % mask.count] }
    }
}
