import KafkaText

/// The settings for authenticating to Amazon MSK with IAM: the options of AWS's `IAMLoginModule`.
package struct IAMSettings: Sendable, Equatable {
    /// The value of `sasl.mechanism` that only Amazon MSK has.
    package static let mechanism = "AWS_MSK_IAM"

    private static let classes = "software.amazon.msk.auth.iam."
    private static let loginModule = classes + "IAMLoginModule"
    private static let handler = classes + "IAMClientCallbackHandler"
    private static let bearerHandler = classes + "IAMOAuthBearerLoginCallbackHandler"
    private static let loginHandlerKey = "sasl.login.callback.handler.class"

    /// The options that take effect. Their values may be secret.
    package enum Option: String, CaseIterable, Sendable {
        case region = "martlet.region"
        case profile = "awsProfileName"
        case role = "awsRoleArn"
        case sessionName = "awsRoleSessionName"
        case externalID = "awsRoleExternalId"
        case stsRegion = "awsStsRegion"
        case accessKey = "awsRoleAccessKeyId"
        case secretKey = "awsRoleSecretAccessKey"
        case sessionToken = "awsRoleSessionToken"
    }

    /// The options that cannot change the identity.
    private static let irrelevant = [
        "awsAddDefaultProviders", "awsDebugCreds", "awsMaxBackOffTimeMs", "awsMaxRetries",
    ]

    /// Whether the mechanism is OAUTHBEARER instead of AWS_MSK_IAM.
    package let isBearer: Bool
    private var options: [Option: Secret] = [:]

    /// Returns whether the `sasl.*` keys select IAM.
    package static func isSelected(by values: SaslValues) -> Bool {
        let name = values["sasl.mechanism"]?.uppercased()
        return name == mechanism
            || name == SaslMechanism.oauthBearer.rawValue
                && values[loginHandlerKey] == bearerHandler
    }

    /// Reads settings for which `isSelected` holds.
    ///
    /// - Throws: `SaslSettingError` for another login module or class, or an invalid option.
    init(_ modules: [JAASFile.Module], _ values: SaslValues) throws(SaslSettingError) {
        isBearer = values["sasl.mechanism"]?.uppercased() != Self.mechanism
        let handler = isBearer ? Self.bearerHandler : Self.handler
        for key in ["sasl.client.callback.handler.class", Self.loginHandlerKey]
        where values[key] ?? handler != handler {
            throw values.error(key, "expected \(handler), or no value")
        }
        try values.requireBuiltIn("sasl.login.class", [])
        guard modules.count == 1, let module = modules.first,
            isBearer ? module.isFor(.oauthBearer) : module.className == Self.loginModule
        else {
            let name = isBearer ? SaslMechanism.oauthBearer.loginModule : Self.loginModule
            throw .jaas("IAM requires the login module \(name)")
        }
        for name in module.options.keys.sorted() where !Self.irrelevant.contains(name) {
            // Ignoring a misspelled option would select another identity.
            guard let option = Option(rawValue: name) else {
                let known = Option.allCases.map(\.rawValue).joined(separator: ", ")
                throw .jaas("the option \(name) is not supported with IAM: use \(known)")
            }
            options[option] = module.options[name].map { Secret($0) }
        }
        try checkCombination()
    }

    /// The value of an option; nil if it is not set.
    package subscript(option: Option) -> String? { options[option]?.text }

    private func checkCombination() throws(SaslSettingError) {
        if self[.profile] != nil, self[.role] != nil {
            throw .jaas(
                "awsProfileName and awsRoleArn exclude each other: set role_arn in the profile")
        }
        let needs: [(Option, Option)] = [
            (.accessKey, .role), (.externalID, .role), (.accessKey, .secretKey),
            (.secretKey, .accessKey), (.sessionToken, .accessKey),
        ]
        for (option, other) in needs where self[option] != nil && self[other] == nil {
            throw .jaas("the option \(option.rawValue) requires \(other.rawValue)")
        }
    }
}

extension SaslMechanism {
    /// Parses a client's `sasl.mechanism`. The public types represent AWS_MSK_IAM as OAUTHBEARER,
    /// because both send one token.
    package init?(clientProperty name: String) {
        let name = name.uppercased()
        self.init(rawValue: name == IAMSettings.mechanism ? Self.oauthBearer.rawValue : name)
    }
}
