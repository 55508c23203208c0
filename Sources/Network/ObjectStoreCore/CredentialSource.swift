import KafkaText

/// Where to look for credentials. The cases correspond to the providers of the AWS SDKs.
package indirect enum CredentialProvider: Sendable, Equatable {
    case keys(AWSCredentials)
    /// The first configured source among the environment, web identity, the profile, the container
    /// and the instance.
    case defaultChain
    case environment
    /// A web identity token. The environment supplies the values that are nil.
    case webIdentity(roleARN: String?, sessionName: String?, tokenFile: String?)
    case profile
    case container
    case instance
    case containerOrInstance
    /// A role that is assumed with the credentials of another provider.
    case assumedRole(Role, from: CredentialProvider)

    /// Returns the equivalent of a provider class of the AWS SDKs for Java, in any package, or nil
    /// if there is none. Without a class, it is the default chain.
    package init?(sdkClass className: String?) {
        switch className?.split(separator: ".").last {
        case nil, "DefaultAWSCredentialsProviderChain", "DefaultCredentialsProvider":
            self = .defaultChain
        case "EnvironmentVariableCredentialsProvider": self = .environment
        case "ProfileCredentialsProvider": self = .profile
        case "ContainerCredentialsProvider": self = .container
        case "InstanceProfileCredentialsProvider": self = .instance
        case "EC2ContainerCredentialsProviderWrapper": self = .containerOrInstance
        case "WebIdentityTokenCredentialsProvider", "WebIdentityTokenFileCredentialsProvider",
            "AwsWebIdentityTokenCredentialsProvider":
            self = .webIdentity(roleARN: nil, sessionName: nil, tokenFile: nil)
        default: return nil
        }
    }
}

/// An IAM role and the parameters of its sessions.
package struct Role: Sendable, Equatable {
    package let arn: String
    package var sessionName: String?
    /// The value that the role's trust policy may demand as `sts:ExternalId`.
    package var externalID: String?
    /// The requested lifetime of a session; nil for the default of STS, one hour.
    package var durationSeconds: Int?
    /// The region of the STS endpoint; nil for that of the environment, the profile or the bucket.
    package var region: String?

    package init(arn: String, sessionName: String? = nil, externalID: String? = nil) {
        self.arn = arn
        self.sessionName = sessionName
        self.externalID = externalID
    }

    /// Returns the form-encoded body of AssumeRole or, with a token, AssumeRoleWithWebIdentity.
    package func requestBody(webIdentityToken token: String? = nil) -> [UInt8] {
        let fields: [(String, String?)] = [
            ("Action", token == nil ? "AssumeRole" : "AssumeRoleWithWebIdentity"),
            ("Version", "2011-06-15"), ("RoleArn", arn),
            ("RoleSessionName", sessionName ?? "martlet"),
            ("DurationSeconds", durationSeconds.map { String($0) }),
            ("ExternalId", token == nil ? externalID : nil), ("WebIdentityToken", token),
        ]
        let pairs = fields.compactMap { name, value in
            value.map { "\(name)=\(PercentEncoding.encode($0))" }
        }
        return Array(pairs.joined(separator: "&").utf8)
    }
}

/// The URL of an AWS service, and the region for which its requests are signed.
package struct ServiceEndpoint: Sendable, Equatable {
    package let url: String
    package let region: String

    /// Creates the endpoint that `AWS_ENDPOINT_URL_<SERVICE>` or `AWS_ENDPOINT_URL` names, or else
    /// Amazon's regional endpoint.
    package init(service: String, region: String, environment: [String: String]) {
        let given = ["AWS_ENDPOINT_URL_\(service.uppercased())", "AWS_ENDPOINT_URL"]
            .compactMap { environment[$0] }.first { !$0.isEmpty }
        url = given ?? "https://\(service).\(region).amazonaws.com\(Self.suffix(region))"
        self.region = region
    }

    private static func suffix(_ region: String) -> String { region.hasPrefix("cn-") ? ".cn" : "" }

    /// Returns whether a string can be a region. It becomes a label of a host name, so it must not
    /// contain the characters that would select another host.
    package static func isValidRegion(_ text: String) -> Bool {
        !text.isEmpty
            && text.unicodeScalars.allSatisfy {
                ("a"..."z").contains($0) || ("0"..."9").contains($0) || $0 == "-"
            }
    }
}

/// The requests that obtain credentials, as `CredentialSearch` determines them.
package indirect enum CredentialSource: Sendable, Equatable {
    case keys(AWSCredentials)
    /// AssumeRoleWithWebIdentity, as with IAM roles for service accounts on EKS.
    case webIdentity(Role, tokenFile: String, sts: ServiceEndpoint)
    case assumedRole(Role, from: CredentialSource, sts: ServiceEndpoint)
    /// The endpoint of ECS or of EKS Pod Identity. The token file takes precedence over the token.
    case container(url: String, token: String?, tokenFile: String?)
    /// The instance metadata service of EC2, by its base URL.
    case instance(url: String)
}
