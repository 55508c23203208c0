import CertificateFormats

/// Fuzz targets for certificates, key stores and trust stores.
let certificateTargets = [
    FuzzTarget("certificate", fuzzCertificate), FuzzTarget("key-store", fuzzKeyStore),
    FuzzTarget("server-flight", fuzzServerFlight),
]

private func fuzzCertificate(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    guard let certificate = try? X509Certificate(input.rest()) else { return }
    let again = try? X509Certificate(certificate.encoded)
    require(again?.subject == certificate.subject, "a certificate's encoding has another subject")
    require(!certificate.subject.text.utf8.contains(0), "a subject contains an unescaped NUL")
    require(!certificate.matches(hostName: "a..b"), "a certificate matches an invalid host name")
    _ = certificate.matches(hostName: "broker-1.example.com")
    _ = (certificate.hasWeakKey, certificate.hasWeakSignature)
    _ = try? CertificatePath([certificate, certificate, certificate])
        .satisfiesNameConstraints(host: "broker-1.example.com") { _ in nil }
    _ = try? CertificatePath([certificate, certificate, certificate]).satisfiesPathConstraints()
    _ = (try? certificate.signatureScheme(), try? certificate.validity())
}

/// Reads the input at once and in two parts. Encrypted records are taken as their own plaintext.
private func fuzzServerFlight(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let records = input.rest()
    var whole = ServerFlight()
    var split = ServerFlight()
    whole.append(records)
    split.append(Array(records.prefix(records.count / 2)))
    split.append(Array(records.dropFirst(records.count / 2)))
    require(whole.cipherSuite == split.cipherSuite, "the cipher suite depends on the reads")
    let decrypt: ServerFlight.Decrypt = { record, _ in Array(record.dropFirst(5)) }
    for decrypt in [nil, decrypt] {
        let schemes = [whole, split].map { try? $0.certificateRequest(decrypt: decrypt).schemes }
        require(schemes[0] == schemes[1], "the certificate request depends on the reads")
    }
}

/// Parses the input in both store formats. Encrypted parts are taken as their own plaintext.
private func fuzzKeyStore(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let file = input.rest()
    let pkcs12 = try? PKCS12Store(file).entries { encrypted in
        require(
            (1...PasswordEncrypted.maxIterations).contains(encrypted.iterations),
            "an iteration count is outside its limits")
        return encrypted.data
    }
    for entries in [pkcs12 ?? [], (try? JavaStore(file).entries) ?? []] {
        let keys = entries.filter { $0.key != nil }
        require(keys.count <= StoreEntry.maxKeys, "a store has too many keys")
        require(StoreEntry.inKeyManagerOrder(keys).count == keys.count, "sorting lost a key")
        require(
            entries.allSatisfy { $0.key != nil || $0.chain.count == 1 },
            "a trusted entry does not have exactly one certificate")
    }
}
