import KafkaText

/// Determines the source of credentials from the environment and the profiles (ADR 43).
///
/// The default chain has the order of the AWS SDK for Java 2. Unlike that SDK, it never continues
/// after a source that is configured but invalid, because the next source is another identity.
package struct CredentialSearch {
    /// The maximum number of profiles in a chain of `source_profile` references.
    package static let maxProfileChain = 10

    private let environment: [String: String]
    private let profiles: Profiles
    private let bucketRegion: String

    /// - Parameter region: the region of STS if no other is configured.
    package init(environment: [String: String], profiles: Profiles, region: String) {
        self.environment = environment
        self.profiles = profiles
        bucketRegion = region
    }

    /// Returns the source of a provider's credentials.
    ///
    /// - Throws: `noCredentials` if the provider is not configured, `invalidCredentials` if its
    ///   configuration is invalid.
    package func source(
        of provider: CredentialProvider
    ) throws(ObjectStoreError) -> CredentialSource {
        let found: CredentialSource?
        let remedy: String
        switch provider {
        case .keys(let keys): return .keys(keys)
        case .assumedRole(let role, let inner):
            return .assumedRole(role, from: try source(of: inner), sts: try sts(role))
        case .defaultChain:
            found = try defaultChain()
            remedy =
                "the environment and the profile \(profileName) provide none, and "
                + "AWS_EC2_METADATA_DISABLED is true"
        case .environment:
            found = keys
            remedy = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set"
        case .webIdentity(let arn, let name, let file):
            found = try webIdentity(arn: arn, sessionName: name, tokenFile: file)
            remedy = "AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE are not set"
        case .profile:
            found = try profile(profileName)
            remedy = "the profile \(profileName) has none"
        case .container:
            found = try container()
            remedy = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI and its _FULL_URI are not set"
        case .instance:
            found = instance
            remedy = "AWS_EC2_METADATA_DISABLED is true"
        case .containerOrInstance:
            found = try container() ?? instance
            remedy = "AWS_EC2_METADATA_DISABLED is true"
        }
        guard let found else {
            throw ObjectStoreError(.noCredentials, "no AWS credentials were found: \(remedy)")
        }
        return found
    }

    private func defaultChain() throws(ObjectStoreError) -> CredentialSource? {
        if let keys { return keys }
        if let source = try webIdentity(arn: nil, sessionName: nil, tokenFile: nil) {
            return source
        }
        if let source = try profile(profileName) { return source }
        if let name = variable("AWS_PROFILE"), profiles[name] == nil {
            throw ObjectStoreError(
                .noCredentials,
                "no AWS credentials were found: AWS_PROFILE is \(name), but no such profile exists")
        }
        if let source = try container() { return source }
        return instance
    }

    private func variable(_ name: String) -> String? {
        guard let value = environment[name]?.javaTrimmed, !value.isEmpty else { return nil }
        return value
    }

    private func invalid(_ reason: String) -> ObjectStoreError {
        ObjectStoreError(.invalidCredentials, reason)
    }

    // MARK: Environment

    /// The access keys in the environment, or nil if it has none.
    package var keys: CredentialSource? {
        guard let key = variable("AWS_ACCESS_KEY_ID") ?? variable("AWS_ACCESS_KEY"),
            let secret = variable("AWS_SECRET_ACCESS_KEY") ?? variable("AWS_SECRET_KEY")
        else { return nil }
        let token = variable("AWS_SESSION_TOKEN")
        return .keys(AWSCredentials(accessKey: key, secretKey: secret, sessionToken: token))
    }

    private func webIdentity(
        arn: String?, sessionName: String?, tokenFile: String?
    ) throws(ObjectStoreError) -> CredentialSource? {
        guard let file = tokenFile ?? variable("AWS_WEB_IDENTITY_TOKEN_FILE") else { return nil }
        guard let arn = arn ?? variable("AWS_ROLE_ARN") else {
            throw invalid("the web identity token file \(file) has no role; set AWS_ROLE_ARN")
        }
        let role = Role(arn: arn, sessionName: sessionName ?? variable("AWS_ROLE_SESSION_NAME"))
        return .webIdentity(role, tokenFile: file, sts: try sts(role))
    }

    private func sts(_ role: Role) throws(ObjectStoreError) -> ServiceEndpoint {
        let candidates = [
            role.region, variable("AWS_REGION"), variable("AWS_DEFAULT_REGION"),
            profiles[profileName]?["region"],
        ]
        let region = candidates.compactMap { $0 }.first ?? bucketRegion
        guard ServiceEndpoint.isValidRegion(region) else {
            throw invalid("\(region) is not a valid region for STS; expected one like eu-west-1")
        }
        return ServiceEndpoint(service: "sts", region: region, environment: environment)
    }

    // MARK: Metadata endpoints

    private func container() throws(ObjectStoreError) -> CredentialSource? {
        let url: String
        if let path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
            let base = variable("AWS_CONTAINER_SERVICE_ENDPOINT") ?? "http://169.254.170.2"
            url = Self.withoutTrailingSlash(base) + (path.hasBytePrefix("/") ? "" : "/") + path
        } else if let full = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") {
            guard Self.isSafeForContainer(full) else {
                throw invalid(
                    "AWS_CONTAINER_CREDENTIALS_FULL_URI is \(full), but must use https, a loopback "
                        + "address, or the address of the ECS or EKS agent")
            }
            url = full
        } else {
            return nil
        }
        return .container(
            url: url, token: variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
            tokenFile: variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"))
    }

    /// Returns whether tokens and credentials cannot cross a network in clear text with this URL.
    private static func isSafeForContainer(_ url: String) -> Bool {
        if url.lowercased().hasBytePrefix("https://") { return true }
        guard let rest = url.lowercased().droppingBytePrefix("http://") else { return false }
        let host = HostPort.split(rest.prefix { $0 != "/" && $0 != "?" }).host
        let numbers = host.splitScalars(separator: ".", omittingEmptySubsequences: false)
            .map { UInt8($0) }
        if numbers.count == 4, numbers[0] == 127, !numbers.contains(nil) { return true }
        return ["localhost", "::1", "169.254.170.2", "169.254.170.23", "fd00:ec2::23"]
            .contains(host)
    }

    private var instance: CredentialSource? {
        guard variable("AWS_EC2_METADATA_DISABLED")?.lowercased() != "true" else { return nil }
        func setting(_ name: String) -> String? {
            variable("AWS_\(name.uppercased())") ?? profiles[profileName]?[name]
        }
        let usesIPv6 = setting("ec2_metadata_service_endpoint_mode")?.lowercased() == "ipv6"
        let url =
            setting("ec2_metadata_service_endpoint")
            ?? (usesIPv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254")
        return .instance(url: Self.withoutTrailingSlash(url))
    }

    private static func withoutTrailingSlash(_ url: String) -> String {
        url.hasSuffix("/") ? String(url.dropLast()) : url
    }

    // MARK: Profiles

    private var profileName: String { variable("AWS_PROFILE") ?? "default" }

    /// Returns the source of a profile's credentials, or nil if it has none.
    ///
    /// - Parameter chain: the profiles that led to this one through `source_profile`.
    private func profile(
        _ name: String, chain: [String] = []
    ) throws(ObjectStoreError) -> CredentialSource? {
        guard let properties = profiles[name] else { return nil }
        if let arn = properties["role_arn"] {
            return try role(arn, of: name, properties, chain: chain + [name])
        }
        if let keys = Self.keys(properties) { return keys }
        try reject(
            ["credential_process", "sso_session", "sso_start_url"], in: properties, of: name)
        return nil
    }

    private static func keys(_ properties: [String: String]) -> CredentialSource? {
        guard let key = properties["aws_access_key_id"],
            let secret = properties["aws_secret_access_key"]
        else { return nil }
        let token = properties["aws_session_token"]
        return .keys(AWSCredentials(accessKey: key, secretKey: secret, sessionToken: token))
    }

    private func reject(
        _ unsupported: [String], in properties: [String: String], of name: String
    ) throws(ObjectStoreError) {
        guard let property = unsupported.first(where: { properties[$0] != nil }) else { return }
        throw invalid(
            "the profile \(name) sets \(property), which is not supported; use access keys, or "
                + "role_arn with source_profile, credential_source or web_identity_token_file")
    }

    private func role(
        _ arn: String, of name: String, _ properties: [String: String], chain: [String]
    ) throws(ObjectStoreError) -> CredentialSource {
        try reject(["mfa_serial"], in: properties, of: name)
        var role = Role(
            arn: arn, sessionName: properties["role_session_name"],
            externalID: properties["external_id"])
        if let text = properties["duration_seconds"] {
            guard let seconds = Int(text), seconds > 0 else {
                throw invalid(
                    "the profile \(name) has duration_seconds \(text); expected a positive number")
            }
            role.durationSeconds = seconds
        }
        if let file = properties["web_identity_token_file"] {
            return .webIdentity(role, tokenFile: file, sts: try sts(role))
        }
        let inner: CredentialSource
        switch (properties["source_profile"], properties["credential_source"]?.lowercased()) {
        case (let other?, nil): inner = try sourceProfile(other, of: name, chain: chain)
        case (nil, "environment"?): inner = try source(of: .environment)
        case (nil, "ecscontainer"?): inner = try source(of: .container)
        case (nil, "ec2instancemetadata"?): inner = try source(of: .instance)
        default:
            throw invalid(
                "the profile \(name) has a role_arn, so it requires either source_profile or "
                    + "credential_source (Environment, EcsContainer or Ec2InstanceMetadata)")
        }
        return .assumedRole(role, from: inner, sts: try sts(role))
    }

    private func sourceProfile(
        _ other: String, of name: String, chain: [String]
    ) throws(ObjectStoreError) -> CredentialSource {
        // Access keys end a chain, which also lets a profile be its own source.
        if let keys = profiles[other].flatMap(Self.keys) { return keys }
        guard !chain.contains(other), chain.count < Self.maxProfileChain else {
            throw invalid(
                "the source_profile references \((chain + [other]).joined(separator: ", ")) form "
                    + "a cycle or exceed \(Self.maxProfileChain) profiles")
        }
        guard let source = try profile(other, chain: chain) else {
            throw invalid("\(other), the source_profile of the profile \(name), has no credentials")
        }
        return source
    }
}
