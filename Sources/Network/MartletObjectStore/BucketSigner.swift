import Foundation
import MartletHTTPClient
import ObjectStoreCore

/// A request to a bucket, before it is signed.
package struct BucketRequest: Sendable {
    let method: String
    /// The object's key; empty for the bucket itself.
    let key: String
    let query: [(String, String)]
    /// The headers, with lowercase names.
    package var headers: [(String, String)]
    /// A body in memory, which the signature covers.
    package var body: [UInt8] = []
    /// A body that is streamed instead of `body`. The signature covers only its checksum header.
    package var upload: (any RequestBody)?

    package init(
        _ method: String, _ key: String, query: [(String, String)] = [],
        headers: [(String, String)] = []
    ) {
        self.method = method
        self.key = key
        self.query = query
        self.headers = headers
    }
}

/// Signs the requests to one bucket with credentials that it keeps up to date.
struct BucketSigner: Sendable {
    struct Signed: Sendable {
        /// The percent-encoded path and query.
        let target: String
        let headers: [(String, String)]
        fileprivate let credentials: AWSCredentials
    }

    private let address: ServiceAddress
    private let region: String
    private let credentials: CredentialCache

    /// - Parameter warn: receives the failures of renewals that do not fail a request yet.
    init(
        _ options: BucketOptions, sts: any HTTPTransport, environment: [String: String],
        warn: @escaping @Sendable (String) -> Void
    ) {
        address = options.endpoint.bucket(options.name, usesPathStyle: options.usesPathStyle)
        region = options.region
        let retriever = CredentialRetriever(
            provider: options.credentials, region: options.region, environment: environment,
            sts: sts)
        credentials = CredentialCache(retriever, now: { Self.now }, warn: warn)
    }

    /// The scheme, host and port of the bucket's URLs.
    var origin: String { "\(address.scheme)://\(address.host)" }

    func sign(_ unsigned: BucketRequest) async throws(ObjectStoreError) -> Signed {
        var request = AWSRequest(
            method: unsigned.method, host: address.host, path: address.path(unsigned.key))
        request.query = unsigned.query.map { (name: $0, value: $1) }
        request.headers = unsigned.headers.map { (name: $0, value: $1) }
        request.body = unsigned.body
        request.signsBody = unsigned.upload == nil
        let current = try await credentials.credentials()
        let signature = Signature(credentials: current, region: region, service: "s3")
        return Signed(
            target: request.target, headers: signature.headers(request, now: Self.now),
            credentials: current)
    }

    /// Discards the request's credentials if the store has rejected them as expired.
    func received(_ response: HTTPReply, to request: Signed) async {
        if response.status >= 400, ObjectStoreError("", response).kind == .expiredCredentials {
            await credentials.discard(request.credentials)
        }
    }

    private static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1000) }
}
