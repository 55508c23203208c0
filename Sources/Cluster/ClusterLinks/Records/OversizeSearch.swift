import KafkaWire

/// Finds the partition whose next batch exceeds the size limit of a response. The connection closes
/// before such a response names it, so the fetches are narrowed until one partition fails alone.
struct OversizeSearch {
    /// The partitions that may have the batch. It is empty unless a search is in progress.
    private var suspects: Set<TopicPartition> = []

    var isActive: Bool { !suspects.isEmpty }

    /// Returns the partitions for the next fetch: all, or the first half of the suspects.
    mutating func select(from partitions: [TopicPartition]) -> Set<TopicPartition> {
        let remaining = partitions.filter(suspects.contains)
        suspects = Set(remaining)
        return Set(isActive ? Array(remaining.prefix((remaining.count + 1) / 2)) : partitions)
    }

    /// Starts or narrows a search.
    mutating func suspect(_ partitions: [TopicPartition]) { suspects = Set(partitions) }

    /// Applies a response of a valid size. A source returns an oversized batch only as the first
    /// one, so a partition that is still `waiting` stays a suspect if another has received records.
    mutating func received(for requested: [TopicPartition], waiting: Set<TopicPartition>) {
        let served = requested.filter { !waiting.contains($0) }
        suspects.subtract(served.isEmpty ? requested : served)
    }
}
