import KafkaWire

/// A request to upload records again, because the store may have them from a replica that differed
/// from the others (ADR 73).
package struct UploadRepair: Equatable {
    /// The leader epoch in which it applies.
    package let epoch: LeaderEpoch
    /// The first offset that differed.
    package let start: Offset
    /// Whether the catalog has only new copies from `start` on.
    package var isDone = false

    package init(epoch: LeaderEpoch, start: Offset) {
        self.epoch = epoch
        self.start = start
    }
}
