import MartletClient

/// How Connect classifies and reports the errors of its clients.
extension ClientError {
    /// Whether an ACL on a topic or on the cluster is missing.
    var isDenial: Bool {
        kafkaError == .topicAuthorizationFailed || kafkaError == .clusterAuthorizationFailed
    }

    /// Whether the same request may succeed later, on its own or once an operator has corrected an
    /// ACL or credentials.
    var mayBeCorrected: Bool {
        if case .security = self { return true }
        return isRetriable || isDenial || kafkaError == .saslAuthenticationFailed
            || kafkaError == .transactionalIDAuthorizationFailed
            || kafkaError == .groupAuthorizationFailed
    }

    /// Returns a message that states what failed, this error, and the remedy if there is one.
    func report(_ failure: String, _ remedy: String?) -> String {
        let reason = description.hasSuffix(".") ? String(description.dropLast()) : description
        return "\(failure): \(reason)" + (remedy.map { ". \($0)" } ?? "")
    }
}
