/// A failed request to an object store or for its credentials.
///
/// The description names no config key, because each user of the client has its own keys. Callers
/// add the remedy for the `kind`.
package struct ObjectStoreError: Error, Equatable, CustomStringConvertible {
    package enum Kind: Sendable {
        /// The request may succeed if it is retried.
        case transient
        /// The temporary credentials have expired. The request may succeed with new ones.
        case expiredCredentials
        /// No source provides credentials.
        case noCredentials
        /// The credentials or their source are invalid.
        case invalidCredentials
        case missingBucket
        /// The bucket is in another region, which the description names if the store does.
        case wrongRegion
        /// Any other failure that a retry would repeat, such as a missing permission.
        case rejected
    }

    package let kind: Kind
    package let description: String
    /// Whether the response had the status 403, as for a missing permission.
    package let isForbidden: Bool

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
        isForbidden = false
    }

    /// Whether a later attempt may succeed without a change of configuration.
    package var isRetriable: Bool { kind == .transient || kind == .expiredCredentials }

    /// Classifies an error response of S3 or STS.
    ///
    /// - Parameters:
    ///   - request: describes the request in the error message.
    ///   - region: the response's `x-amz-bucket-region` header.
    package init(_ request: String, status: Int, body: [UInt8], region: String? = nil) {
        let response = XMLContent(body)
        let code = response.errorCode ?? ""
        let message = response.element("Message")?.prefix(1000) ?? ""
        var reason = "\(request): \(status) \(code.prefix(100)) \(message)"
        // Google Cloud Storage gives the cause only here.
        if let details = response.element("Details") { reason += " \(details.prefix(1000))" }
        switch code {
        case "InternalError", "SlowDown", "ServiceUnavailable", "RequestTimeout",
            "OperationAborted", "Throttling", "ThrottlingException", "IDPCommunicationError":
            kind = .transient
        case "ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired":
            kind = .expiredCredentials
        case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "InvalidTokenId",
            "InvalidClientTokenId", "InvalidIdentityToken", "InvalidSecurity":
            kind = .invalidCredentials
        case "NoSuchBucket": kind = .missingBucket
        case "AuthorizationHeaderMalformed", "PermanentRedirect", "TemporaryRedirect",
            "IllegalLocationConstraintException":
            kind = .wrongRegion
            if let region = response.element("Region") ?? region {
                reason += "; the bucket is in region \(region.prefix(100))"
            }
        default: kind = status >= 500 || status == 429 ? .transient : .rejected
        }
        description = reason
        isForbidden = status == 403
    }
}
