/// The point at which a replica counts a batch as durable (`martlet.durability`, ADR 5).
public enum Durability: String, Sendable, CaseIterable {
    /// Once the batch is synced to disk.
    case flushed
    /// Once the batch is in the page cache, as Apache Kafka does.
    case replicated
}
