import KafkaWire

/// Identifies one period in which one process writes a partition's catalogs. The writer with the
/// greatest claim in the store fences all others (ADR 44).
package struct WriterID: Hashable, Comparable, Sendable {
    /// The number of times that the cluster was restored from the store.
    package var generation: Int32
    /// The writer's leader epoch.
    package var epoch: LeaderEpoch
    /// Orders the processes of a broker that lead in the same leader epoch.
    package var brokerEpoch: Int64
    /// Increases with each claim of one process.
    package var session: Int64

    package init(generation: Int32, epoch: LeaderEpoch, brokerEpoch: Int64 = 0, session: Int64 = 0)
    {
        self.generation = generation
        self.epoch = epoch
        self.brokerEpoch = brokerEpoch
        self.session = session
    }

    package static func < (a: Self, b: Self) -> Bool {
        (a.generation, a.epoch, a.brokerEpoch, a.session)
            < (b.generation, b.epoch, b.brokerEpoch, b.session)
    }
}

/// Orders a partition's catalogs. The greatest one in the store is current.
package struct CatalogVersion: Hashable, Comparable, Sendable {
    package var writer: WriterID
    /// Increases with each catalog of one writer.
    package var sequence: Int64

    package init(writer: WriterID, sequence: Int64) {
        self.writer = writer
        self.sequence = sequence
    }

    /// Creates a version of the lowest writer in a leader epoch.
    package init(generation: Int32, epoch: LeaderEpoch, sequence: Int64) {
        self.init(writer: WriterID(generation: generation, epoch: epoch), sequence: sequence)
    }

    /// The writer's generation.
    package var generation: Int32 { writer.generation }
    /// The writer's leader epoch.
    package var epoch: LeaderEpoch { writer.epoch }

    package static func < (a: Self, b: Self) -> Bool {
        (a.writer, a.sequence) < (b.writer, b.sequence)
    }
}
