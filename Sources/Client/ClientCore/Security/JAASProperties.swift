import KafkaSASL

/// Parses a client's `sasl.jaas.config`.
extension JAASEntry {
    /// Returns `nil` if the property is not set.
    /// - Throws: `invalidSetting`, which omits the value because it contains the password.
    init?(_ given: ClientProperties) throws(ClientError) {
        guard let text = given[Self.key] else { return nil }
        guard let entry = JAASEntry(text) else {
            throw Self.reject("expected the form: LoginModule required name=\"value\" …;")
        }
        self = entry
    }

    private static let key = "sasl.jaas.config"
    private static func reject(_ reason: String) -> ClientError {
        .invalidSetting(key: key, value: "(hidden)", reason: reason)
    }

    func userAndPassword(
        for mechanism: SaslMechanism
    ) throws(ClientError) -> (String, Secret) {
        guard isFor(mechanism) else {
            throw Self.reject(
                "\(mechanism.rawValue) requires \(mechanism.loginModule), not \(module)")
        }
        guard let username = options["username"], let password = options["password"] else {
            throw Self.reject("the options username and password are required")
        }
        return (username, Secret(password))
    }
}
