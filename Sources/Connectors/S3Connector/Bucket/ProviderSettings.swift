import KafkaText
import MartletConnect
import MartletObjectStore

/// The keys under `s3.credentials.provider.`, which configure the provider class.
struct ProviderSettings: Sendable {
    private static let prefix = "s3.credentials.provider."
    private static let classKey = prefix + "class"

    private static let roleKey = key(
        "sts.role.arn", or: "role.arn", "The role that AwsAssumeRoleCredentialsProvider uses.")
    private static let sessionKey = key(
        "sts.role.session.name", or: "session.name", "The session name for the assumed role.")
    private static let externalIDKey = key(
        "sts.role.external.id", or: "external.id",
        "The external ID that the role's trust policy requires.")
    private static let regionKey = key(
        "sts.region", "The region of STS. Defaults to AWS_REGION, and then to s3.region.")
    private static let webRoleKey = key(
        "irsa.role.arn", "The role of a web identity provider. Defaults to AWS_ROLE_ARN.")
    private static let webSessionKey = key(
        "irsa.session.name", "The session name for the web identity's role.")
    private static let tokenFileKey = key(
        "irsa.token.file",
        "The file with the web identity token. Defaults to AWS_WEB_IDENTITY_TOKEN_FILE.")

    /// The keys of Confluent's provider for roles, whose older names are those of Nordstrom's, and
    /// the keys of a provider for web identity.
    static let keys = [
        roleKey, sessionKey, externalIDKey, regionKey, webRoleKey, webSessionKey, tokenFileKey,
    ].map(\.untyped)

    private static func key(_ name: String, or older: String? = nil, _ text: String)
        -> TypedKey<String?>
    {
        TypedKey(
            optional: prefix + name, .string, importance: .low,
            olderNames: older.map { [prefix + $0] } ?? [], text)
    }

    private let values: PluginConfig

    init(_ config: [String: String] = [:]) {
        // An empty value counts as unset, so that it does not hide a key's older name.
        let given = config.filter { !$0.value.javaTrimmed.isEmpty }
        values = PluginConfig(collectingErrors: given, Self.keys)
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
                roleARN: values[Self.webRoleKey], sessionName: values[Self.webSessionKey],
                tokenFile: values[Self.tokenFileKey])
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
        guard let arn = values[Self.roleKey] else {
            throw SettingError(
                Self.roleKey.name, "",
                "AwsAssumeRoleCredentialsProvider requires the ARN of a role")
        }
        var role = Role(
            arn: arn, sessionName: values[Self.sessionKey],
            externalID: values[Self.externalIDKey])
        role.region = values[Self.regionKey]
        if let region = role.region, !ServiceEndpoint.isValidRegion(region) {
            throw SettingError(
                Self.regionKey.name, region, "expected a region such as eu-west-1")
        }
        return role
    }
}
