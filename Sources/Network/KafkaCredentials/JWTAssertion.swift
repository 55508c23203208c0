import Crypto
import CryptoExtras
import Foundation
import KafkaSecurity
import KafkaText
import NIOSSL

extension OAuthClientSettings.Assertion {
    /// Checks that the files are allowed and that an assertion can be created from them.
    func check(_ properties: JavaSystemProperties) throws(SaslSettingError) {
        let files: [(name: String, path: String)] =
            switch self {
            case .file(let path): [("file", path)]
            case .signed(let template):
                [("private.key.file", template.keyFile)]
                    + (template.templateFile.map { [("template.file", $0)] } ?? [])
            }
        for (name, path) in files {
            try properties.requireAllowed(.file, path, key: AssertionTemplate.prefix + name)
        }
        do throws(DataError) { _ = try create() } catch {
            throw SaslSettingError(
                key: AssertionTemplate.prefix + files[0].name, value: files[0].path, "\(error)")
        }
    }

    /// Returns the assertion for one token request (RFC 7523). The files are read each time, so
    /// that they can be rotated.
    func create() throws(DataError) -> String {
        switch self {
        case .file(let path):
            let text = String(fileBytes: try CredentialFile.read(path)).javaTrimmed
            guard JSONWebToken(text) != nil else { throw DataError("\(path) contains no JWT") }
            return text
        case .signed(let template): return try template.sign()
        }
    }
}

extension AssertionTemplate {
    fileprivate func sign() throws(DataError) -> String {
        var header = JSONObject()
        var payload = claims
        if let templateFile {
            let bytes = try CredentialFile.read(templateFile)
            guard let template = (try? JSONValue(parsing: bytes))?.object else {
                throw DataError("\(templateFile) is not a JSON object with header and payload")
            }
            header = template["header"]?.object ?? header
            for member in template["payload"]?.object?.members ?? [] {
                payload[member.name] = member.value
            }
        }
        let now = Int64(Date().timeIntervalSince1970)
        header["alg"] = .string(algorithm)
        header["typ"] = .string("JWT")
        payload["iat"] = .integer(now)
        payload["exp"] = .integer(now + lifetimeSeconds)
        payload["nbf"] = .integer(now - notBeforeSeconds)
        if includesID { payload["jti"] = .string(UUID().uuidString.lowercased()) }
        let text = [header, payload]
            .map { Base64.encode(JSONValue.object($0).bytes, as: .urlSafeUnpadded) }
            .joined(separator: ".")
        let signature = try signature(of: Array(text.utf8))
        return text + "." + Base64.encode(signature, as: .urlSafeUnpadded)
    }

    private func signature(of message: [UInt8]) throws(DataError) -> [UInt8] {
        let pem = try CredentialFile.read(keyFile)
        let password = Array((passphrase?.text ?? "").utf8)
        do {
            let key = try NIOSSLPrivateKey(bytes: pem, format: .pem) { setter in setter(password) }
            let der = try key.derBytes
            if algorithm == "ES256" {
                let key = try P256.Signing.PrivateKey(derRepresentation: der)
                return Array(try key.signature(for: message).rawRepresentation)
            }
            return Array(
                try _RSA.Signing.PrivateKey(derRepresentation: der)
                    .signature(for: message, padding: .insecurePKCS1v1_5).rawRepresentation)
        } catch {
            throw DataError(
                "\(keyFile) is not a PEM private key for \(algorithm), or its passphrase is wrong")
        }
    }
}
