import ConnectCore

/// The part of a source offset that lists the copied tables, and the records that change it.
///
/// It is stored as one string, `topic|fingerprint|cutoff|…;topic|…`, so that it is atomic with
/// the log position. A topic without a fingerprint has no valid copy. It stays listed until its
/// table has been reported as missing.
package struct CopyLedger: Sendable {
    /// The name of the offset's field.
    package static let offsetKey = "martlet.tables"

    private var entries: [String: [String]] = [:]
    private var cachedText: String?
    private var output: [(record: ConnectRecord, text: String)] = []

    /// Parses a stored field, and drops the topics that are no longer copied: their tables need a
    /// new copy if they are included again.
    package init(_ stored: String?, _ settings: CopySettings) {
        for entry in (stored ?? "").split(separator: ";") {
            let fields = entry.split(separator: "|", omittingEmptySubsequences: false)
                .map(String.init)
            guard settings.includes(topic: fields[0]) else { continue }
            entries[fields[0]] = Array(fields.dropFirst())
        }
    }

    /// Returns a stored field in which every table awaits a copy, for use after a gap in the log.
    package static func invalidating(_ stored: String) -> String {
        stored.split(separator: ";").map { $0.prefix { $0 != "|" } }.joined(separator: ";")
    }

    /// The listed topics, sorted.
    package var topics: [String] { entries.keys.sorted() }

    /// The fingerprint of a topic's valid copy, followed by the connector's cutoffs. It is empty
    /// if the table awaits a copy, and nil if the topic is not listed.
    package subscript(topic: String) -> [String]? {
        get { entries[topic] }
        set {
            guard entries[topic] != newValue else { return }
            entries[topic] = newValue
            cachedText = nil
        }
    }

    /// The value of the offset's field.
    package var text: String {
        mutating get {
            if let cachedText { return cachedText }
            let lines = topics.map { ([$0] + (entries[$0] ?? [])).joined(separator: "|") }
            let text = lines.joined(separator: ";")
            cachedText = text
            return text
        }
    }

    /// Queues records, whose offsets get the present entries.
    package mutating func emit(_ records: [ConnectRecord]) {
        let text = self.text
        output += records.map { ($0, text) }
    }

    /// Removes and returns the queued records, each with the field for its offset.
    package mutating func takeOutput() -> [(record: ConnectRecord, text: String)] {
        exchange(&output, with: [])
    }
}
