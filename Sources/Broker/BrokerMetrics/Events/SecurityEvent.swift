/// Events about authentication, authorization and the validity of certificates.
public enum SecurityEvent: Sendable {
    /// A client failed SASL authentication or re-authentication.
    case authenticationFailed(address: String, listener: String, reason: String)
    /// The authorizer denied an operation.
    case accessDenied(Denial)
    /// A certificate in use expires in `days` days, rounded down.
    case certificateExpiring(Certificate, days: Int)
    case certificateExpired(Certificate)

    /// An operation that the authorizer denied.
    public struct Denial: Sendable {
        let principal: String
        let address: String
        let listener: String
        let request: String
        let operation: String
        /// The resource's type and name, such as `TOPIC orders`.
        let resource: String

        public init(
            principal: String, address: String, listener: String, request: String,
            operation: String, resource: String
        ) {
            self.principal = principal
            self.address = address
            self.listener = listener
            self.request = request
            self.operation = operation
            self.resource = resource
        }
    }

    /// A certificate in one of a listener's stores.
    public struct Certificate: Sendable {
        let listener: String
        /// `keystore` or `truststore`.
        let store: String
        let subject: String
        /// The end of the validity period, in ISO 8601.
        let expiry: String

        public init(listener: String, store: String, subject: String, expiry: String) {
            self.listener = listener
            self.store = store
            self.subject = subject
            self.expiry = expiry
        }

        fileprivate func message(
            _ name: String, _ level: EventLevel, _ state: String
        ) -> EventMessage {
            EventMessage(
                name, .connections, level,
                "the certificate \(subject) in the \(store) of listener \(listener) \(state). "
                    + "Replace it in the store; the node reloads store files without a restart",
                [
                    ("listener", listener), ("store", store), ("subject", subject),
                    ("expiry", expiry),
                ])
        }
    }

    var message: EventMessage {
        switch self {
        case .authenticationFailed(let address, let listener, let reason):
            EventMessage(
                "authentication-failed", .connections, .warn,
                "authentication of \(address) failed: \(reason) (listener \(listener))",
                [("address", address), ("listener", listener), ("reason", reason)])
        case .accessDenied(let denial):
            EventMessage(
                "access-denied", .authorizer, .info,
                "denied \(denial.operation) on \(denial.resource) to \(denial.principal) from "
                    + "\(denial.address) (\(denial.request) request on listener "
                    + "\(denial.listener))",
                [
                    ("principal", denial.principal), ("address", denial.address),
                    ("listener", denial.listener), ("request", denial.request),
                    ("operation", denial.operation), ("resource", denial.resource),
                ])
        case .certificateExpiring(let certificate, let days):
            certificate.message(
                "certificate-expiring", .warn,
                "expires at \(certificate.expiry), in less than "
                    + (days == 0 ? "a day" : "\(days + 1) days"))
        case .certificateExpired(let certificate):
            certificate.message(
                "certificate-expired", .error,
                "expired at \(certificate.expiry), so handshakes that depend on it fail")
        }
    }
}
