import Foundation
import KafkaText
import MartletConnect

/// The AWS credentials that sign requests.
struct Credentials: Equatable {
    let accessKey: String
    let secretKey: String
    /// Set only for temporary credentials.
    var sessionToken: String?

    /// The credential providers of the AWS Java SDK whose sources `find` searches.
    static let knownClasses = [
        "DefaultAWSCredentialsProviderChain", "DefaultCredentialsProvider",
        "EnvironmentVariableCredentialsProvider", "ProfileCredentialsProvider",
    ]

    /// Looks up credentials in the config, the environment and the shared credentials file, in that
    /// order.
    ///
    /// - Throws: `RunFailure` if none is found.
    static func find(
        _ settings: any BucketSettings, environment: [String: String]
    ) throws -> Credentials {
        if let key = settings.accessKey, let secret = settings.secretKey, !key.isEmpty {
            return Credentials(accessKey: key, secretKey: secret.text)
        }
        if let key = environment["AWS_ACCESS_KEY_ID"],
            let secret = environment["AWS_SECRET_ACCESS_KEY"]
        {
            return Credentials(
                accessKey: key, secretKey: secret, sessionToken: environment["AWS_SESSION_TOKEN"])
        }
        let path =
            environment["AWS_SHARED_CREDENTIALS_FILE"]
            ?? "\(environment["HOME"] ?? "")/.aws/credentials"
        let profile = environment["AWS_PROFILE"] ?? "default"
        if let text = try? String(contentsOfFile: path, encoding: .utf8),
            let found = Credentials(file: text, profile: profile)
        {
            return found
        }
        throw RunFailure(
            "no S3 credentials were found: set aws.access.key.id and aws.secret.access.key, the "
                + "environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the "
                + "profile \(profile) in \(path)"
        )
    }

    /// Parses a profile from a shared credentials file. Returns nil if the profile has no
    /// credentials.
    init?(file text: String, profile: String) {
        var section = ""
        var values: [String: String] = [:]
        for line in text.split(whereSeparator: \.isNewline) {
            let line = line.trimmingCharacters(in: .whitespaces)
            if line.hasPrefix("["), line.hasSuffix("]") {
                section = line.dropFirst().dropLast().trimmingCharacters(in: .whitespaces)
            } else if section == profile, !line.hasPrefix("#"), let sign = line.firstIndex(of: "=")
            {
                let name = line[..<sign].trimmingCharacters(in: .whitespaces)
                values[name] = line[line.index(after: sign)...]
                    .trimmingCharacters(in: .whitespaces)
            }
        }
        guard let key = values["aws_access_key_id"], let secret = values["aws_secret_access_key"]
        else { return nil }
        self.init(
            accessKey: key, secretKey: secret, sessionToken: values["aws_session_token"])
    }

    init(accessKey: String, secretKey: String, sessionToken: String? = nil) {
        self.accessKey = accessKey
        self.secretKey = secretKey
        self.sessionToken = sessionToken
    }
}
