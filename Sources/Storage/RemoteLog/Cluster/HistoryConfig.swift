import KafkaProtocol
import KafkaText
import KafkaWire

/// The value of `martlet.remote.history`, which distinguishes a cluster's metadata from that of an
/// older or newer copy of its disks (ADR 52).
///
/// A term lasts until all controllers have stopped. The next active controller closes it, and opens
/// another once it has found that no copy has continued the closed one.
package struct HistoryConfig: Equatable, Sendable, CustomStringConvertible {
    /// The cluster-wide broker config.
    package static let key = "martlet.remote.history"

    package private(set) var term: Int64 = 0
    /// The term's random id.
    package private(set) var id: KafkaUUID
    /// The catalogs of earlier generations may have other records under this cluster's epochs.
    package var firstGeneration: Int32 = 0
    /// The metadata offsets between the term's last record and the record that closed it, which
    /// hold only the quorum's control records; `nil` while the term is open.
    package var closed: Range<Int64>?

    /// Creates term 0, that of metadata without the config.
    package init(_ owner: OwnerToken) { id = owner.id }

    /// Parses `description`.
    package init?(_ text: String) {
        let fields = text.split(separator: ".", maxSplits: 5)
        let numbers = fields.dropFirst().compactMap { Int64($0) }.filter { $0 >= 0 && $0 < .max }
        guard numbers.count >= 2, let id = KafkaUUID(String(fields[0])),
            let generation = Int32(exactly: numbers[1])
        else { return nil }
        self.id = id
        term = numbers[0]
        firstGeneration = generation
        if numbers.count == 4, numbers[2] <= numbers[3] { closed = numbers[2]..<numbers[3] }
        guard description == text else { return nil }
    }

    /// Returns the history of an owner whose metadata has this value, if any.
    package static func stored(_ text: String?, of owner: OwnerToken) -> Self {
        text.flatMap { Self($0) } ?? Self(owner)
    }

    package var description: String {
        let end = closed.map { ".\($0.lowerBound).\($0.upperBound)" } ?? ""
        return "\(id).\(term).\(firstGeneration)\(end)"
    }

    /// The metadata record that sets this value.
    package var record: MetadataRecord {
        .configRecord(
            ConfigRecord(
                resourceType: OwnerConfig.brokerResource, resourceName: "", name: Self.key,
                value: description))
    }

    /// Returns the open term that follows this one.
    package func next(id: KafkaUUID) -> Self {
        var next = self
        next.term = term + 1
        next.id = id
        next.closed = nil
        return next
    }

    /// Returns the mark of a metadata offset in this term.
    package func mark(_ offset: Int64, of owner: OwnerToken) -> HistoryMark {
        HistoryMark(owner: owner, term: term, offset: offset, id: id)
    }

    /// Returns whether the store was written with metadata records that this history lacks.
    package func isBehind(_ objects: ClusterObjects, owner: OwnerToken) -> Bool {
        if PlantedBug.tierIgnoredRollback.isPlanted { return false }
        let end = max(1, closed?.lowerBound ?? .max)
        for mark in objects.marks where mark.owner == owner && mark.term >= term {
            if mark.term > term || mark.id != id || mark.offset >= end { return true }
        }
        // Version 0.2.0-dev writes backups, but no marks.
        let limit = closed?.upperBound ?? .max
        return objects.backups.contains { $0.owner == owner && $0.offset >= limit }
    }

    /// Returns the owner whose object lets this history take the store from a newer one.
    package func takeover(of objects: ClusterObjects) -> OwnerToken? {
        guard let last = objects.owners.last, last.generation < .max else { return nil }
        return OwnerToken(generation: last.generation + 1, id: id)
    }

    /// Returns the result of `takeover` if its object exists and no cluster has used it yet.
    package func pendingTakeover(in objects: ClusterObjects, from own: OwnerToken) -> OwnerToken? {
        guard let last = objects.owners.last, last.id == id, last.generation > own.generation,
            !objects.isUsed(by: last)
        else { return nil }
        return last
    }
}

/// An object whose key records that a cluster has used the store with the metadata up to an offset.
package struct HistoryMark: Comparable, Sendable {
    package let owner: OwnerToken
    package let term: Int64
    /// The offset of a committed metadata record; 0 in the mark that precedes the first use.
    package let offset: Int64
    /// The term's id.
    package let id: KafkaUUID

    package var key: String {
        let numbers = ["\(term)".zeroPadded(to: 10), "\(offset)".zeroPadded(to: 20)]
        return ClusterObjects.historyPrefix + "\(owner)/\(numbers[0]).\(numbers[1]).\(id)"
    }

    package static func < (a: Self, b: Self) -> Bool {
        (a.owner, a.term, a.offset, a.id) < (b.owner, b.term, b.offset, b.id)
    }
}
