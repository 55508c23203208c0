import KafkaSecurity

/// The permissions that an API requires, matching Apache Kafka 4.4.
enum Access: Sendable {
    /// An operation on a kind of resource.
    typealias Permission = (operation: ACLOperation, resource: ACLResource)

    /// No permission is required.
    case open
    /// One of these operations on the cluster is required; otherwise the whole request is rejected.
    case cluster([ACLOperation])
    /// These permissions are required on the resources that the request names, and each resource is
    /// rejected individually. The API's declaration documents which of them apply to a request.
    case named([Permission])

    static func named(_ permissions: Permission...) -> Access { .named(permissions) }
}
