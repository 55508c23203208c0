/// A violated guarantee, with the history lines that demonstrate it.
public struct Anomaly: Equatable, Sendable {
    public enum Kind: String, CaseIterable, Sendable {
        /// An acknowledged record is missing from its acknowledged offset.
        case lost
        /// A record is in the log twice, or was delivered twice to one reader.
        case duplicated
        /// A producer's records are not in send order, or a reader's position moved backwards.
        case reordered
        /// One offset has had two values.
        case diverged
        /// A `read_committed` reader saw a record that was aborted, rejected or uncommitted.
        case abortedRead = "aborted-read"
        /// Only part of a transaction is visible.
        case tornTransaction = "torn-transaction"
        /// Transactions read each other's records in a cycle (G1c).
        case cycle
        /// A record was read that no producer sent.
        case phantom
        /// A fetched group offset differs from the committed one.
        case lostOffset = "lost-offset"
    }
    public var kind: Kind
    public var text: String
    /// The line numbers, counted from 1, in ascending order.
    public var lines: [Int]
}

/// The result of checking a history.
public struct HistoryReport: Equatable, Sendable {
    /// The anomalies found, at most `listed` of each kind.
    public internal(set) var anomalies: [Anomaly] = []
    /// The total number of anomalies of each kind.
    public internal(set) var counts: [Anomaly.Kind: Int] = [:]
    public internal(set) var events = 0
    public internal(set) var writes = 0
    public internal(set) var acknowledged = 0
    /// The number of acknowledged records that no reader reached, which therefore could not be
    /// checked.
    public internal(set) var unread = 0
    public internal(set) var reads = 0
    public internal(set) var transactions = 0

    /// The maximum number of anomalies kept per kind.
    public static let listed = 100

    mutating func add(_ kind: Anomaly.Kind, _ text: String, _ lines: [Int]) {
        counts[kind, default: 0] += 1
        guard counts[kind, default: 0] <= Self.listed else { return }
        anomalies.append(Anomaly(kind: kind, text: text, lines: Set(lines).sorted()))
    }
}

/// A line that contradicts earlier ones, which means that the history was recorded incorrectly.
public struct HistoryFault: Error, Equatable, Sendable {
    public var text: String
    init(_ text: String) { self.text = text }
}
