/// Maps a group id or transactional id to a partition of the coordinator's topic.
public enum CoordinatorPartition {
    /// Returns the partition by Kafka's rule: the absolute value of Java's `String.hashCode` (over
    /// UTF-16), modulo the number of partitions. A hash of `Int32.min` counts as 0.
    public static func of(_ name: String, partitions: Int32) -> Int32 { hash(name) % partitions }

    /// Returns the non-negative hash from which a name's partition is derived.
    static func hash(_ name: String) -> Int32 {
        var hash: Int32 = 0
        for unit in name.utf16 { hash = hash &* 31 &+ Int32(unit) }
        return hash == .min ? 0 : abs(hash)
    }
}
