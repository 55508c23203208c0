import KafkaText

/// The global identifier of a transaction.
package struct GTID: Sendable, Equatable, CustomStringConvertible {
    /// In MySQL the server's UUID, followed by `:tag` if there is one. In MariaDB the domain.
    package let source: String
    /// The ID of the MariaDB server that executed the transaction; nil in MySQL.
    package let serverID: UInt32?
    package let number: UInt64

    package init(source: String, serverID: UInt32? = nil, number: UInt64) {
        self.source = source
        self.serverID = serverID
        self.number = number
    }

    /// The part that identifies the server: MySQL's UUID, or MariaDB's `domain-server`.
    package var origin: String {
        serverID.map { "\(source)-\($0)" } ?? String(source.prefix { $0 != ":" })
    }

    package var description: String {
        serverID == nil ? "\(source):\(number)" : "\(origin)-\(number)"
    }
}

/// A set of transactions: MySQL's `uuid:1-5:7,uuid:tag:1-3`, or MariaDB's position `0-1-5,1-2-9`,
/// which includes all earlier transactions of each domain.
package struct GTIDSet: Sendable, Equatable, CustomStringConvertible {
    private struct Source: Equatable {
        let name: String
        var serverID: UInt32?
        /// Sorted, and neither overlapping nor adjacent.
        var ranges: [ClosedRange<UInt64>] = []

        var origin: String { GTID(source: name, serverID: serverID, number: 0).origin }
    }

    /// The maximum number of intervals in the text of a set.
    package static let maxIntervals = 10_000
    /// Sorted by name.
    private var sources: [Source] = []

    package init() {}

    /// Parses a set. Returns nil if the text is invalid or exceeds `maxIntervals`.
    package init?(_ text: String) {
        var intervals = 0
        for entry in text.lowercased().split(separator: ",") {
            let parts = entry.filter { !$0.isWhitespace }.split(separator: ":")
            intervals += max(1, parts.count - 1)
            guard intervals <= Self.maxIntervals else { return nil }
            guard let first = parts.first else { continue }
            if parts.count == 1 {
                let fields = first.split(separator: "-")
                guard fields.count == 3, let domain = UInt32(fields[0]),
                    let server = UInt32(fields[1]), let number = UInt64(fields[2])
                else { return nil }
                let gtid = GTID(source: String(domain), serverID: server, number: number)
                if !contains(gtid) { insert(gtid) }
                continue
            }
            guard let bytes = Self.bytes(ofUUID: first) else { return nil }
            let uuid = Hex.uuid(bytes)
            var name = uuid
            for part in parts.dropFirst() {
                if Self.isTag(part) {
                    name = "\(uuid):\(part)"
                    continue
                }
                let ends = part.split(separator: "-", omittingEmptySubsequences: false)
                guard ends.count <= 2, let low = ends.first.flatMap({ UInt64($0) }),
                    let high = ends.last.flatMap({ UInt64($0) }), low <= high
                else { return nil }
                insert(low...high, at: index(adding: name))
            }
        }
    }

    package var isEmpty: Bool { sources.isEmpty }

    /// Adds a transaction. In MariaDB, it becomes the position of its domain.
    package mutating func insert(_ gtid: GTID) {
        let index = index(adding: gtid.source)
        guard gtid.serverID != nil else { return insert(gtid.number...gtid.number, at: index) }
        sources[index].serverID = gtid.serverID
        sources[index].ranges = [0...gtid.number]
    }

    /// Adds the transactions of another MySQL set.
    package mutating func formUnion(_ other: GTIDSet) {
        for source in other.sources {
            for range in source.ranges { insert(range, at: index(adding: source.name)) }
        }
    }

    package func contains(_ gtid: GTID) -> Bool { contains(gtid.number...gtid.number, gtid.source) }

    package func isSubset(of other: GTIDSet) -> Bool {
        sources.allSatisfy { source in source.ranges.allSatisfy { other.contains($0, source.name) }
        }
    }

    /// Returns the transactions whose `GTID.origin` satisfies a predicate.
    package func filter(_ isIncluded: (String) -> Bool) -> GTIDSet {
        var set = self
        set.sources.removeAll { !isIncluded($0.origin) }
        return set
    }

    package var description: String {
        var text = ""
        for source in sources {
            if !text.isEmpty { text += "," }
            text += source.name
            for range in source.ranges {
                if let server = source.serverID {
                    text += "-\(server)-\(range.upperBound)"
                } else {
                    text += ":\(range.lowerBound)-\(range.upperBound)"
                }
            }
        }
        return text
    }

    /// The set in MySQL's binary format, which is the tagged one (MySQL 8.3) only if necessary.
    var encoded: [UInt8] {
        let isTagged = sources.contains { $0.name.contains(":") }
        var bytes: [UInt8] = []
        bytes.append(isTagged ? 1 << 56 | sources.count << 8 | 1 : sources.count, size: 8)
        for source in sources {
            bytes += Self.bytes(ofUUID: source.name.prefix(36)) ?? []
            let tag = source.name.utf8.dropFirst(37)
            if isTagged { bytes += [UInt8(truncatingIfNeeded: tag.count << 1)] + tag }
            bytes.append(source.ranges.count, size: 8)
            for range in source.ranges {
                bytes.append(range.lowerBound, size: 8)
                bytes.append(range.upperBound &+ 1, size: 8)
            }
        }
        return bytes
    }

    private func contains(_ range: ClosedRange<UInt64>, _ name: String) -> Bool {
        sources.first { $0.name == name }?.ranges.contains {
            $0.lowerBound <= range.lowerBound && range.upperBound <= $0.upperBound
        } ?? false
    }

    private mutating func index(adding name: String) -> Int {
        let index = sources.firstIndex { $0.name >= name } ?? sources.count
        if index == sources.count || sources[index].name != name {
            sources.insert(Source(name: name), at: index)
        }
        return index
    }

    private mutating func insert(_ range: ClosedRange<UInt64>, at index: Int) {
        var low = range.lowerBound
        var high = range.upperBound
        sources[index].ranges.removeAll { other in
            let isBefore = other.upperBound < low && low - other.upperBound > 1
            let isAfter = other.lowerBound > high && other.lowerBound - high > 1
            guard !isBefore, !isAfter else { return false }
            low = min(low, other.lowerBound)
            high = max(high, other.upperBound)
            return true
        }
        let position = sources[index].ranges.firstIndex { $0.lowerBound > high }
        sources[index].ranges.insert(low...high, at: position ?? sources[index].ranges.count)
    }

    private static func bytes(ofUUID text: Substring) -> [UInt8]? {
        Hex.decode(text.utf8.filter { $0 != UInt8(ascii: "-") }).flatMap {
            $0.count == 16 ? $0 : nil
        }
    }

    private static func isTag(_ text: Substring) -> Bool {
        text.utf8.count <= 32 && text.first?.isNumber == false
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
    }
}
