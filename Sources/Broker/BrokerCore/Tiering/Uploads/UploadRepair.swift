import KafkaWire

/// A request to upload records again, because the store may have them from a replica that differed
/// from the others (ADR 73).
struct UploadRepair: Equatable {
    /// The leader epoch in which it applies.
    let epoch: LeaderEpoch
    /// The first offset that differed.
    let start: Offset
    /// Whether the catalog has only new copies from `start` on.
    var isDone = false
}
