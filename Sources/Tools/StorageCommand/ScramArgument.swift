import ClusterController
import CommandLineSupport
import Foundation
import KafkaProtocol
import KafkaSecurity
import KafkaText

/// A parsed argument of `storage format --add-scram` (KIP-900), such as
/// `SCRAM-SHA-256=[name=alice,password=secret]`.
///
/// The brackets contain comma-separated fields: `name`; either `password`, or `salt` and
/// `saltedpassword` in base64; and optionally `iterations` and `salt`. A value may be enclosed in
/// double quotes.
package struct ScramArgument {
    private let hash: ScramHash
    private let name: String
    private let salt: [UInt8]
    private let iterations: Int
    private let secret: Password

    private enum Password {
        case plain(String)
        case salted([UInt8])
    }

    package init(_ argument: String) throws(Failure) {
        var (mechanism, parts) = try Self.parts(argument.trimmed)
        guard let hash = ScramHash(mechanism: mechanism) else {
            throw Failure("The add-scram mechanism \(mechanism) is not supported.")
        }
        guard let name = parts.removeValue(forKey: "name") else {
            throw Failure("You must supply 'name' to add-scram")
        }
        let salt = try Self.bytes(parts.removeValue(forKey: "salt"), "salt")
        let iterations = try Self.iterations(parts.removeValue(forKey: "iterations"), mechanism)
        let password = parts.removeValue(forKey: "password")
        let salted = try Self.bytes(parts.removeValue(forKey: "saltedpassword"), "saltedPassword")
        guard parts.isEmpty else {
            throw Failure(
                "Unknown SCRAM configurations: \(parts.keys.sorted().joined(separator: ", "))")
        }
        if let password {
            secret = .plain(password)
        } else if let salted {
            guard salt != nil else {
                throw Failure("You must supply 'salt' with 'saltedpassword' to add-scram")
            }
            secret = .salted(salted)
        } else {
            throw Failure("You must supply one of 'password' or 'saltedpassword' to add-scram")
        }
        self.hash = hash
        self.name = name
        self.salt = salt ?? Self.randomSalt()
        self.iterations = iterations
    }

    /// The metadata record that stores the credential.
    package var record: UserScramCredentialRecord {
        let kept =
            switch secret {
            case .plain(let password):
                hash.credential(
                    password: Array(password.utf8), salt: salt, iterations: iterations)
            case .salted(let password):
                hash.credential(saltedPassword: password, salt: salt, iterations: iterations)
            }
        return UserScramCredentialRecord(user: name, hash, kept)
    }

    private static func randomSalt() -> [UInt8] {
        var generator = SystemRandomNumberGenerator()
        return (0..<20).map { _ in UInt8.random(in: 0...255, using: &generator) }
    }

    /// Parses the mechanism and the fields in the brackets.
    private static func parts(
        _ argument: String
    ) throws(Failure) -> (mechanism: String, parts: [String: String]) {
        guard let equals = argument.firstIndex(of: "=") else {
            throw Failure("Failed to find equals sign in SCRAM argument '\(argument)'")
        }
        let list = argument[argument.index(after: equals)...]
        guard list.hasPrefix("[") else {
            throw Failure("Expected configuration string to start with [")
        }
        guard list.hasSuffix("]") else {
            throw Failure("Expected configuration string to end with ]")
        }
        var parts: [String: String] = [:]
        for part in list.dropFirst().dropLast().splitScalars(separator: ",") {
            let halves = part.splitScalars(
                separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard halves.count == 2 else {
                throw Failure("No equals sign found in SCRAM component: \(part)")
            }
            var value = halves[1].unicodeScalars
            if value.count >= 2, value.first == "\"", value.last == "\"" {
                value = value.dropFirst().dropLast()
            }
            parts[String(halves[0])] = String(value)
        }
        return (String(argument[..<equals]), parts)
    }

    private static func bytes(_ text: String?, _ what: String) throws(Failure) -> [UInt8]? {
        guard let text else { return nil }
        guard let bytes = Base64.decode(text) else {
            throw Failure("Failed to decode given \(what): \(text)")
        }
        return bytes
    }

    private static func iterations(
        _ text: String?, _ mechanism: String
    ) throws(Failure) -> Int {
        let minimum = ScramHash.iterations.lowerBound
        let maximum = ScramHash.iterations.upperBound
        guard let text else { return minimum }
        guard let count = Int32(text).map({ Int($0) }) else {
            throw Failure("Failed to parse iterations count: \(text)")
        }
        guard count >= minimum else {
            throw Failure(
                "The 'iterations' value must be >= \(minimum) for add-scram using \(mechanism)")
        }
        guard count <= maximum else {
            throw Failure(
                "The 'iterations' value must be <= \(maximum) for add-scram using \(mechanism)")
        }
        return count
    }
}
