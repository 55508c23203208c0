import KafkaProtocol
import KafkaWire

extension SupportedFeatures {
    /// Registered by the brokers that verify a replica before a reassignment removes the others
    /// (ADR 71). Never finalized.
    public static let verifiedReductions = "martlet.verified.reductions"
}

extension BrokersImage {
    /// Returns the one of the `remaining` replicas that must be found intact before a reassignment
    /// that adds none completes; `nil` if their brokers cannot verify it.
    func verifier(among remaining: [Int32], _ version: MetadataVersion) -> Int32? {
        guard version.supportsDirectories else { return nil }
        return remaining.first { self[$0]?.features[SupportedFeatures.verifiedReductions] != nil }
    }
}

extension MetadataImage {
    /// Returns whether a broker applies `martlet.tombstone.grace.ms` (ADR 69), which was released
    /// with the verification of reductions.
    package func keepsTombstones(broker: Int32) -> Bool {
        brokers[broker]?.features[SupportedFeatures.verifiedReductions] != nil
    }

    /// Returns the broker whose verification is all that a partition's reassignment waits for.
    package func verifier(of partition: PartitionImage) -> Int32? {
        let remaining = partition.targetReplicas
        guard partition.isReassigning, partition.addingReplicas.isEmpty,
            remaining.allSatisfy(partition.isr.contains)
        else { return nil }
        return brokers.verifier(among: remaining, metadataVersion)
    }
}

extension AssignReplicasToDirsRequest {
    /// An entry that declares all replicas in the request as verified. Other controllers ignore it,
    /// and complete the reassignments because the request names their partitions.
    package static let verifiedMarker = DirectoryData(id: KafkaUUID(high: 0, low: 80))

    /// Whether the request has `verifiedMarker`.
    var isVerified: Bool { directories.first?.id == Self.verifiedMarker.id }
}
