import ClientCore
import KafkaSecurity
import KafkaText

/// Fuzz targets for SASL exchanges between brokers and clients, and for a client's security
/// properties.
let securityTargets = [
    FuzzTarget("sasl", fuzzSasl), FuzzTarget("sasl-server", fuzzSaslServer),
    FuzzTarget("security-properties", fuzzSecurityProperties),
    FuzzTarget("jaas", fuzzJAAS), FuzzTarget("json-web-token", fuzzJSONWebToken),
]

/// Fuzzes the client side of a SASL exchange. The first input byte selects the mechanism; each
/// following byte string is the server's next message.
private func fuzzSasl(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let password = "pencil"
    let credentials: SaslCredentials = input.pick([
        .scram(.sha256, username: "user", password: Secret(password), nonce: "nonce"),
        .scram(.sha512, username: "u,=r", password: Secret(password), nonce: "nonce"),
        .plain(username: "user", password: Secret(password)),
        .oauthBearer(OAuthToken("abc.def", extensions: ["traceId": "1"])),
    ])
    var client = SaslClient(credentials)
    guard let first = try? client.begin() else {
        return require(false, "valid credentials cannot be encoded")
    }
    require(!first.isEmpty, "the client's first SASL message is empty")
    for _ in 0..<4 {
        let challenge = input.piece()
        guard let step = try? client.take(challenge), case .send(let response) = step else {
            return
        }
        let text = String(decoding: response, as: UTF8.self)
        require(!text.contains(password), "the password was sent in clear text")
        if case .scram = credentials {
            require(text.hasPrefix("c=biws,r=nonce"), "the client's proof is for a different nonce")
        }
    }
    require(false, "the client's SASL exchange does not terminate")
}

/// The only account on the fuzzed server.
private struct OneUser: SaslAccounts {
    static let name = "user"
    static let password = Secret("pencil")
    static let credentials = [ScramHash.sha256, .sha512].map {
        $0.credential(password: Array(password.text.utf8), salt: [1, 2, 3], iterations: 4096)
    }

    func password(of user: String) -> Secret? { user == Self.name ? Self.password : nil }
    func credential(of user: String, _ hash: ScramHash) -> ScramCredential? {
        user == Self.name ? Self.credentials[hash == .sha256 ? 0 : 1] : nil
    }
    func credential(
        ofToken id: String, _ hash: ScramHash
    ) -> (credential: ScramCredential, owner: AuthenticatedClient)? {
        credential(of: id, hash).map { ($0, AuthenticatedClient(Principal(user: Self.name))) }
    }
}

/// Fuzzes the server side of a SASL exchange. The first input byte selects the mechanism; each
/// following byte string is the client's next message.
private func fuzzSaslServer(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    var nonces = Nonces(secret: [1])
    let mechanism = input.pick(SaslServerMechanism.allCases)
    var server = SaslServer(mechanism, &nonces)
    for _ in 0..<4 {
        let message = input.piece()
        guard var step = try? server.take(message, OneUser()) else { return }
        if case .check = step {
            // Simulate an external credential check that rejects everything the input supplies.
            guard let next = try? server.take(.refused(reason: "")) else { return }
            step = next
        }
        guard case .done(let client, _) = step else { continue }
        let text = String(decoding: message, as: UTF8.self)
        let knows = mechanism == .plain && text.hasSuffix("\0" + OneUser.password.text)
        return require(
            client.principal.name == OneUser.name && knows,
            "a client was authenticated without the password")
    }
    require(false, "the server's SASL exchange does not terminate")
}

/// Parses the input as a JAAS file and as `sasl.jaas.config`.
private func fuzzJAAS(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let text = String(decoding: input.rest(), as: UTF8.self)
    let properties = JavaSystemProperties(environment: ["KAFKA_OPTS": "-Ddir=/etc"])
    var modules = (try? JAASFile(text, properties: properties))?.modules(for: "A") ?? []
    if let module = try? JAASFile.Module(property: text) { modules.append(module) }
    require(modules.allSatisfy { !$0.className.isEmpty }, "a login module has no class")
}

/// Parses the input as a token, and as the claims of one.
private func fuzzJSONWebToken(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let content = input.rest()
    let wrapped = "e30." + Base64.encode(content, as: .urlSafeUnpadded) + ".AA"
    for text in [String(decoding: content, as: UTF8.self), wrapped] {
        guard let token = JSONWebToken(text) else { continue }
        require(text.utf8.starts(with: token.signedBytes), "the signature covers other bytes")
        let expiry = token.seconds("exp") ?? 0
        require(!expiry.multipliedReportingOverflow(by: 1000).overflow, "the expiry overflows")
    }
}

private func fuzzSecurityProperties(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let protocols = ["SASL_SSL", "SASL_PLAINTEXT", "SSL", "PLAINTEXT"]
    var properties = ["security.protocol": input.pick(protocols)]
    properties["sasl.mechanism"] = input.pick(["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "GSSAPI"])
    let keys = [
        "ssl.truststore.type", "ssl.truststore.location", "ssl.keystore.type",
        "ssl.keystore.location", "ssl.endpoint.identification.algorithm", "ssl.enabled.protocols",
        "ssl.key.password",
    ]
    let chosen = input.byte()
    for (index, key) in keys.enumerated() where chosen & 1 << UInt8(index) != 0 {
        properties[key] = input.pick(
            ["PEM", "JKS", "", "https", "TLSv1.3", "TLSv1.2,TLSv1.3", "/x"])
    }
    properties["sasl.jaas.config"] = String(decoding: input.rest(), as: UTF8.self)
    var settings = NetworkSettings(bootstrap: [])
    do throws(ClientError) { try settings.apply(properties) } catch {
        guard case .invalidSetting = error else {
            return require(false, "a setting was rejected with an unexpected error: \(error)")
        }
        return
    }
    let name = properties["security.protocol"] ?? ""
    require((settings.tls != nil) == name.hasSuffix("SSL"), "TLS")
    require((settings.sasl != nil) == name.hasPrefix("SASL"), "SASL")
}
