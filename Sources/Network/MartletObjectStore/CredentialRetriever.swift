import Foundation
import KafkaText
import MartletHTTPClient
import ObjectStoreCore

/// Obtains the credentials of a provider. Each call reads the profile and token files again,
/// because Kubernetes and other tools replace them while the process runs.
struct CredentialRetriever: Sendable {
    let provider: CredentialProvider
    /// The region of STS if no other is configured.
    let region: String
    let environment: [String: String]
    let sts: any HTTPTransport
    var metadata: any HTTPTransport = MetadataTransport()

    /// - Parameter now: the time for signatures, in milliseconds since 1970-01-01 UTC.
    /// - Returns: the credentials, and whether a service issued them.
    func retrieve(
        now: Int64
    ) async throws(ObjectStoreError) -> (credentials: AWSCredentials, isIssued: Bool) {
        let source = try source()
        if case .keys(let keys) = source { return (keys, false) }
        return (try await credentials(source, now: now), true)
    }

    private func source() throws(ObjectStoreError) -> CredentialSource {
        if case .keys(let keys) = provider { return .keys(keys) }
        // The environment's keys come before the profiles, whose files need not be readable then.
        if provider == .defaultChain || provider == .environment {
            let search = CredentialSearch(
                environment: environment, profiles: Profiles(config: "", credentials: ""),
                region: region)
            if let keys = search.keys { return keys }
        }
        let profiles = Profiles(
            config: try profileFile("AWS_CONFIG_FILE", "config"),
            credentials: try profileFile("AWS_SHARED_CREDENTIALS_FILE", "credentials"))
        return try CredentialSearch(environment: environment, profiles: profiles, region: region)
            .source(of: provider)
    }

    private func credentials(
        _ source: CredentialSource, now: Int64
    ) async throws(ObjectStoreError) -> AWSCredentials {
        switch source {
        case .keys(let keys): return keys
        case .webIdentity(let role, let file, let endpoint):
            let body = role.requestBody(webIdentityToken: try Self.text(of: file).javaTrimmed)
            return try await assume(role, body, at: endpoint, signedBy: nil, now: now)
        case .assumedRole(let role, let inner, let endpoint):
            let caller = try await credentials(inner, now: now)
            return try await assume(
                role, role.requestBody(), at: endpoint, signedBy: caller, now: now)
        case .container(let url, var token, let file):
            if let file { token = try Self.text(of: file).javaTrimmed }
            let headers = token.map { [("Authorization", $0)] } ?? []
            return try await metadataCredentials(url, headers)
        case .instance(let url): return try await instance(url)
        }
    }

    // MARK: STS

    private func assume(
        _ role: Role, _ body: [UInt8], at endpoint: ServiceEndpoint,
        signedBy caller: AWSCredentials?, now: Int64
    ) async throws(ObjectStoreError) -> AWSCredentials {
        let action = "cannot assume the role \(role.arn)"
        guard let address = ServiceAddress(endpoint.url) else {
            throw ObjectStoreError(
                .invalidCredentials,
                "\(action): the STS endpoint \(endpoint.url) is not an HTTP or HTTPS URL")
        }
        var request = AWSRequest(method: "POST", host: address.host, path: address.path(""))
        request.headers = [("content-type", "application/x-www-form-urlencoded")]
        request.body = body
        var headers = request.headers.map { ($0.name, $0.value) }
        if let caller {
            headers = Signature(credentials: caller, region: endpoint.region, service: "sts")
                .headers(request, now: now)
        }
        let url = "\(address.scheme)://\(address.host)\(request.target)"
        let response = try await sts.response("POST", url, headers: headers, body: body)
        guard response.status == 200 else {
            let error = ObjectStoreError(action, status: response.status, body: response.body)
            throw ObjectStoreError(
                error.isRetriable ? .transient : .invalidCredentials, error.description)
        }
        guard let credentials = AWSCredentials(stsResponse: response.body) else {
            throw ObjectStoreError(
                .invalidCredentials, "\(action): the response of \(url) has no valid credentials")
        }
        return credentials
    }

    // MARK: Metadata endpoints

    /// Returns the credentials of the instance profile, with version 2 of the protocol (IMDSv2).
    private func instance(_ base: String) async throws(ObjectStoreError) -> AWSCredentials {
        let session: HTTPReply
        do throws(ObjectStoreError) {
            session = try await metadata.response(
                "PUT", "\(base)/latest/api/token",
                headers: [("X-aws-ec2-metadata-token-ttl-seconds", "60")])
        } catch {
            throw ObjectStoreError(
                .noCredentials,
                "no AWS credentials were found: \(error). In a container on EC2, the hop limit of "
                    + "the instance metadata service must be at least 2")
        }
        let token = try Self.body(of: session, "\(base)/latest/api/token")
        let headers = [("X-aws-ec2-metadata-token", token.javaTrimmed)]
        let list = "\(base)/latest/meta-data/iam/security-credentials/"
        let roles = try Self.body(
            of: try await metadata.response("GET", list, headers: headers), list)
        guard let role = roles.javaTrimmed.textLines.first else {
            throw ObjectStoreError(
                .noCredentials, "no AWS credentials were found: the instance has no IAM role")
        }
        let name = PercentEncoding.encode(role, keeping: "+=,@")
        return try await metadataCredentials(list + name, headers)
    }

    private func metadataCredentials(
        _ url: String, _ headers: [(String, String)]
    ) async throws(ObjectStoreError) -> AWSCredentials {
        let response = try await metadata.response("GET", url, headers: headers)
        _ = try Self.body(of: response, url)
        guard let credentials = AWSCredentials(metadataResponse: response.body) else {
            throw ObjectStoreError(
                .invalidCredentials, "the response of \(url) has no valid credentials")
        }
        return credentials
    }

    /// Returns the body of a metadata endpoint's successful response.
    private static func body(
        of response: HTTPReply, _ url: String
    ) throws(ObjectStoreError) -> String {
        if response.status == 200 { return String(decoding: response.body, as: UTF8.self) }
        let reason = "\(url) responded with status \(response.status)"
        if response.status >= 500 || response.status == 429 {
            throw ObjectStoreError(.transient, "cannot get AWS credentials: \(reason)")
        }
        throw ObjectStoreError(.noCredentials, "no AWS credentials were found: \(reason)")
    }

    // MARK: Files

    /// Returns the content of a profile file, which is empty if the file does not exist.
    private func profileFile(_ variable: String, _ name: String) throws(ObjectStoreError) -> String
    {
        var path = environment[variable] ?? "~/.aws/\(name)"
        if let rest = path.droppingBytePrefix("~/") {
            path = "\(environment["HOME"] ?? NSHomeDirectory())/\(rest)"
        }
        return FileManager.default.fileExists(atPath: path) ? try Self.text(of: path) : ""
    }

    private static func text(of path: String) throws(ObjectStoreError) -> String {
        func failure(_ reason: String) -> ObjectStoreError {
            ObjectStoreError(.noCredentials, "cannot read AWS credentials from \(path): \(reason)")
        }
        guard let file = FileHandle(forReadingAtPath: path) else {
            throw failure("the file does not exist or is not readable")
        }
        let data: Data?
        do { data = try file.read(upToCount: Profiles.maxFileBytes + 1) } catch {
            throw failure(error.localizedDescription)
        }
        guard data?.count ?? 0 <= Profiles.maxFileBytes else {
            throw failure("the file is larger than \(Profiles.maxFileBytes) bytes")
        }
        return String(decoding: data ?? Data(), as: UTF8.self)
    }
}
