import KafkaText

/// The records that a source holds back, by topic, because an ACL has denied writing to it.
///
/// Invariant: once a topic has a held record, all of its later records are held too, so that they
/// are written again in their order.
package struct HeldRecords<Record: Sendable>: Sendable {
    /// A record, with its position among all of the task's records and its approximate size.
    package typealias Entry = (number: UInt64, size: Int, record: Record)

    private var entries = UTF8Dictionary<[Entry]>()
    /// The approximate size of all held records in bytes.
    package private(set) var bytes = 0

    package init() {}

    /// The topics that have held records, sorted.
    package var topics: [String] { entries.keys.sortedByBytes() }
    /// Whether no record is held.
    package var isEmpty: Bool { entries.isEmpty }

    /// Returns whether a topic has held records.
    package func contains(_ topic: String) -> Bool { !isEmpty && entries[topic] != nil }

    /// Holds records, which may be added in any order.
    package mutating func add(_ new: [Entry], of topic: String) {
        for entry in new {
            entries[topic, default: []].append(entry)
            bytes += entry.size
        }
    }

    /// Removes and returns a topic's records in their order.
    package mutating func take(_ topic: String) -> [Entry] {
        let taken = entries.removeValue(forKey: topic) ?? []
        bytes -= taken.reduce(0) { $0 + $1.size }
        return taken.sorted { $0.number < $1.number }
    }
}
