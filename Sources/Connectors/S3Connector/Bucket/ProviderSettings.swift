import KafkaText
import MartletConnect
import MartletObjectStore

/// The keys under `s3.credentials.provider.`, which configure the provider class.
struct ProviderSettings: Sendable {
    private static let prefix = "s3.credentials.provider."
    private static let classKey = prefix + "class"

    /// The keys of Confluent's provider for roles, whose older names are those of Nordstrom's, and
    /// the keys of a provider for web identity.
    static let keys: [PluginKey] = [
        key("sts.role.arn", or: "role.arn", "The role that AwsAssumeRoleCredentialsProvider uses."),
        key("sts.role.session.name", or: "session.name", "The session name for the assumed role."),
        key(
            "sts.role.external.id", or: "external.id",
            "The external ID that the role's trust policy requires."),
        key("sts.region", "The region of STS. Defaults to AWS_REGION, and then to s3.region."),
        key("irsa.role.arn", "The role of a web identity provider. Defaults to AWS_ROLE_ARN."),
        key("irsa.session.name", "The session name for the web identity's role."),
        key(
            "irsa.token.file",
            "The file with the web identity token. Defaults to AWS_WEB_IDENTITY_TOKEN_FILE."),
    ]

    private static func key(_ name: String, or older: String? = nil, _ text: String) -> PluginKey {
        PluginKey(
            prefix + name, .string, default: nil, importance: .low,
            olderNames: older.map { [prefix + $0] } ?? [], text)
    }

    /// The non-empty values, by their keys without the prefix.
    private var values: [String: String] = [:]

    init(_ config: [String: String] = [:]) {
        for key in Self.keys {
            let name = key.definition.name
            let given = ([name] + key.olderNames).compactMap { config[$0]?.javaTrimmed }
            values[String(name.dropFirst(Self.prefix.count))] = given.first { !$0.isEmpty }
        }
    }

    /// Returns the equivalent of a provider class of the AWS SDKs for Java, in any package.
    ///
    /// - Parameter keys: the access keys of the config. They replace the provider or, for an
    ///   assumed role, identify the caller, as in Confluent's connector.
    func provider(
        _ className: String?, keys: AWSCredentials?
    ) throws(SettingError) -> CredentialProvider {
        let name = className?.split(separator: ".").last.map { String($0) }
        let provider: CredentialProvider
        switch (CredentialProvider(sdkClass: className), name) {
        case (.webIdentity, _):
            provider = .webIdentity(
                roleARN: values["irsa.role.arn"], sessionName: values["irsa.session.name"],
                tokenFile: values["irsa.token.file"])
        case (let known?, _): provider = known
        case (_, "AwsAssumeRoleCredentialsProvider"), (_, "AWSAssumeRoleCredentialsProvider"):
            return .assumedRole(try role(), from: keys.map { .keys($0) } ?? .defaultChain)
        default:
            throw SettingError(
                Self.classKey, className ?? "",
                "expected a provider of the AWS SDK for the default chain, the environment, "
                    + "profiles, web identity, containers or instances, or "
                    + "AwsAssumeRoleCredentialsProvider; or remove the key and set "
                    + "aws.access.key.id and aws.secret.access.key")
        }
        return keys.map { .keys($0) } ?? provider
    }

    private func role() throws(SettingError) -> Role {
        guard let arn = values["sts.role.arn"] else {
            throw SettingError(
                Self.prefix + "sts.role.arn", "",
                "AwsAssumeRoleCredentialsProvider requires the ARN of a role")
        }
        var role = Role(
            arn: arn, sessionName: values["sts.role.session.name"],
            externalID: values["sts.role.external.id"])
        role.region = values["sts.region"]
        if let region = role.region, !ServiceEndpoint.isValidRegion(region) {
            throw SettingError(
                Self.prefix + "sts.region", region, "expected a region such as eu-west-1")
        }
        return role
    }
}
