import KafkaProtocol

/// The restriction on a leader's own appends (ADR 66).
package enum LogAccess: Sendable, Equatable {
    case writable
    /// `martlet.read.only`, or a deletion in progress: only transaction markers are accepted.
    case frozen
    /// A link copies batches with the source's leader epochs. The local epoch is not recorded.
    case copy(link: String, isPromoting: Bool)
    /// A link has ended its copy, and is about to make the log writable.
    case sealed(link: String)

    /// Whether the log holds only another cluster's batches.
    package var isCopy: Bool { if case .copy = self { true } else { false } }
    /// Whether only a link may append.
    package var isLinked: Bool { self != .writable && self != .frozen }

    /// Returns the error for an append. Clients retry NOT_ENOUGH_REPLICAS, which also guarantees
    /// that nothing was written.
    func rejection(of origin: AppendOrigin, topic: String) -> AppendError? {
        switch self {
        case .writable: nil
        case .frozen:
            origin == .client
                ? .kafka(
                    .notEnoughReplicas,
                    "the topic \(topic) has martlet.read.only=true, or is being deleted") : nil
        case .copy(let link, isPromoting: false):
            .kafka(
                .policyViolation,
                "the topic \(topic) is read-only, because link \(link) copies it from another "
                    + "cluster. Produce to that cluster, or run martlet link promote")
        case .copy(let link, _), .sealed(let link):
            .kafka(.notEnoughReplicas, "link \(link) is still promoting the topic \(topic)")
        }
    }
}
