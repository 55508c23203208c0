import KafkaProtocol
import KafkaSecurity
import KafkaText

extension MetadataImage {
    /// Returns each user's SCRAM mechanisms and iteration counts, without secrets (KIP-554).
    ///
    /// Errors per user: DUPLICATE_RESOURCE, RESOURCE_NOT_FOUND.
    public func describeUserScramCredentials(
        _ request: DescribeUserScramCredentialsRequest
    ) -> DescribeUserScramCredentialsResponse {
        var requested = request.users?.map(\.name) ?? []
        if requested.isEmpty { requested = Array(UTF8Set(security.scram.map(\.key.user))) }
        let duplicates = UTF8Set(Controller.duplicates(requested))
        var response = DescribeUserScramCredentialsResponse()
        response.errorMessage = nil
        for user in UTF8Set(requested).sortedByBytes() {
            var result = DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult()
            result.user = user
            result.errorMessage = nil
            let credentials = [ScramHash.sha256, .sha512].compactMap {
                security.scram[ScramCredentialKey(user: user, $0)]
            }
            if duplicates.contains(user) {
                result.errorCode = KafkaError.duplicateResource.rawValue
                result.errorMessage =
                    "Cannot describe SCRAM credentials for the same user twice in a single "
                    + "request: \(user)"
            } else if !credentials.isEmpty {
                result.credentialInfos = credentials.map {
                    .init(mechanism: $0.mechanism, iterations: $0.iterations)
                }
            } else {
                result.errorCode = KafkaError.resourceNotFound.rawValue
                result.errorMessage =
                    "Attempt to describe a user credential that does not exist: \(user)"
            }
            response.results.append(result)
        }
        return response
    }
}
