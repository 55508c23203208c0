import Testing

@testable import ObjectStoreCore

/// The search only computes addresses, and this module cannot connect to them.
@Suite struct CredentialSearchTests {
    private static let sts = ServiceEndpoint(service: "sts", region: "eu-west-1", environment: [:])

    private func source(
        _ environment: [String: String] = [:], config: String = "", credentials: String = "",
        _ provider: CredentialProvider = .defaultChain
    ) throws(ObjectStoreError) -> CredentialSource {
        let profiles = Profiles(config: config, credentials: credentials)
        return try CredentialSearch(
            environment: environment, profiles: profiles, region: "eu-west-1"
        )
        .source(of: provider)
    }

    private func keys(_ key: String, _ secret: String, _ token: String? = nil) -> CredentialSource {
        .keys(AWSCredentials(accessKey: key, secretKey: secret, sessionToken: token))
    }

    @Test func theDefaultChainHasTheOrderOfTheSDK() throws {
        var environment = [
            "AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "AWS_SESSION_TOKEN": "c",
            "AWS_WEB_IDENTITY_TOKEN_FILE": "/t", "AWS_ROLE_ARN": "r",
            "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "/v2/x",
        ]
        let file = "[default]\naws_access_key_id=d\naws_secret_access_key=e"
        #expect(try source(environment, credentials: file) == keys("a", "b", "c"))
        environment["AWS_ACCESS_KEY_ID"] = ""
        #expect(
            try source(environment, credentials: file)
                == .webIdentity(Role(arn: "r"), tokenFile: "/t", sts: Self.sts))
        environment["AWS_WEB_IDENTITY_TOKEN_FILE"] = nil
        #expect(try source(environment, credentials: file) == keys("d", "e"))
        #expect(
            try source(environment)
                == .container(url: "http://169.254.170.2/v2/x", token: nil, tokenFile: nil))
        #expect(try source() == .instance(url: "http://169.254.169.254"))
        let error = #expect(throws: ObjectStoreError.self) {
            try source(["AWS_EC2_METADATA_DISABLED": "TRUE"])
        }
        #expect(error?.kind == .noCredentials)
    }

    @Test func aNamedProviderUsesOnlyItsSource() {
        let environment = [
            "AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b",
            "AWS_EC2_METADATA_DISABLED": "true",
        ]
        for provider in [CredentialProvider.profile, .container, .instance, .containerOrInstance] {
            #expect(throws: ObjectStoreError.self) { try source(environment, provider) }
        }
    }

    @Test func everyEndpointIsConfigurable() throws {
        #expect(Self.sts.url == "https://sts.eu-west-1.amazonaws.com")
        #expect(
            ServiceEndpoint(service: "s3", region: "cn-north-1", environment: [:]).url.hasSuffix(
                ".cn"))
        let urls = ["AWS_ENDPOINT_URL": "http://all", "AWS_ENDPOINT_URL_STS": "http://sts"]
        #expect(ServiceEndpoint(service: "sts", region: "r", environment: urls).url == "http://sts")
        #expect(ServiceEndpoint(service: "s3", region: "r", environment: urls).url == "http://all")
        #expect(
            try source(config: "[default]\nec2_metadata_service_endpoint = http://i/")
                == .instance(url: "http://i"))
        #expect(
            try source(["AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE": "IPv6"])
                == .instance(url: "http://[fd00:ec2::254]"))
    }

    @Test(arguments: [
        ("https://a.example/c", true), ("http://127.0.0.2:80/c", true), ("http://[::1]:8/", true),
        ("http://169.254.170.23/v1/credentials", true), ("http://a.example/c", false),
        ("http://127.0.0.1.example/", false), ("http://localhost@a.example/", false),
    ])
    func containerTokensStayOffTheNetwork(url: String, isAccepted: Bool) {
        let found = try? source(["AWS_CONTAINER_CREDENTIALS_FULL_URI": url])
        #expect(found == (isAccepted ? .container(url: url, token: nil, tokenFile: nil) : nil))
    }

    @Test func profilesChainRoles() throws {
        let config = """
            ; comment
            [profile  lake ] # comment
            role_arn = outer # comment
            source_profile = hub
            external_id = x#1
            s3 =
              role_arn = nested
            duration_seconds = 900
            [lake]
            role_arn = not a profile
            [profile hub]
            role_arn = inner
            source_profile = base
            [profile base]
            aws_access_key_id = overridden
            """
        let credentials = "[base]\r\nAWS_ACCESS_KEY_ID=a\r\naws_secret_access_key = b=\r\n"
        var outer = Role(arn: "outer", externalID: "x#1")
        outer.durationSeconds = 900
        let inner = CredentialSource.assumedRole(
            Role(arn: "inner"), from: keys("a", "b="), sts: Self.sts)
        #expect(
            try source(["AWS_PROFILE": "lake"], config: config, credentials: credentials)
                == .assumedRole(outer, from: inner, sts: Self.sts))
    }

    @Test func aMissingProfileIsNotReplacedByTheInstance() {
        let error = #expect(throws: ObjectStoreError.self) { try source(["AWS_PROFILE": "lake"]) }
        #expect(error?.description.contains("AWS_PROFILE is lake") == true)
    }

    /// An invalid profile is an error: the next source in the chain would be another identity.
    @Test(arguments: [
        ("role_arn=r", "source_profile"), ("role_arn=r\nsource_profile=default", "cycle"),
        ("role_arn=r\nsource_profile=none", "none"), ("role_arn=r\nmfa_serial=1", "mfa_serial"),
        ("credential_process=p", "credential_process"), ("sso_session=s", "sso_session"),
        ("role_arn=r\nduration_seconds=long", "long"),
        ("role_arn=r\nweb_identity_token_file=t\nregion=a.example/", "a.example/"),
    ])
    func rejectsInvalidProfiles(properties: String, text: String) {
        let error = #expect(throws: ObjectStoreError.self) {
            try source(config: "[default]\n\(properties)")
        }
        #expect(error?.kind == .invalidCredentials && error?.description.contains(text) == true)
    }

    @Test func limitsTheChainOfProfiles() throws {
        func chain(_ roles: Int) throws -> CredentialSource {
            let links = (0..<roles).map { "[p\($0)]\nrole_arn=r\nsource_profile=p\($0 + 1)\n" }
            let end = "[p\(roles)]\naws_access_key_id=a\naws_secret_access_key=b"
            return try source(["AWS_PROFILE": "p0"], credentials: links.joined() + end)
        }
        _ = try chain(CredentialSearch.maxProfileChain)
        #expect(throws: ObjectStoreError.self) { try chain(CredentialSearch.maxProfileChain + 1) }
    }
}
