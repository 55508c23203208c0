import Foundation
import KafkaText
import MartletHTTPClient
import ObjectStoreCore

/// Provides current AWS credentials, for signing the requests to a service other than S3.
package struct CredentialSupply: Sendable {
    private let cache: CredentialCache

    /// - Parameters:
    ///   - profile: replaces `AWS_PROFILE`.
    ///   - proxy: returns the HTTP proxy for a request to STS.
    ///   - warn: receives the failures of renewals that do not fail a request yet.
    package init(
        _ provider: CredentialProvider, region: String, profile: String? = nil,
        proxy: @escaping @Sendable (HTTPEndpoint) -> HostPort?,
        warn: @escaping @Sendable (String) -> Void
    ) {
        var environment = ProcessInfo.processInfo.environment
        if let profile { environment["AWS_PROFILE"] = profile }
        let retriever = CredentialRetriever(
            provider: provider, region: region, environment: environment,
            sts: TokenServiceTransport(store: nil, proxy: proxy))
        cache = CredentialCache(
            retriever, now: { Int64(Date().timeIntervalSince1970 * 1000) }, warn: warn)
    }

    /// Returns credentials that have not expired.
    package func current() async throws(ObjectStoreError) -> AWSCredentials {
        try await cache.credentials()
    }
}
