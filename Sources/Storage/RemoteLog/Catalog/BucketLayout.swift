import KafkaWire

/// The keys of one partition's objects, relative to the store's prefix.
///
/// Segments have the keys that Aiven's plug-in gives them. Claims, catalogs and pages share one
/// prefix, and their numbers are padded with zeros so that key order is version order.
package struct BucketLayout: Hashable, Sendable {
    /// The version of the layout, and of each JSON object below `martlet/`.
    package static let formatVersion = 1
    /// The prefix of the objects that describe the cluster.
    package static let clusterPrefix = "martlet/cluster/"
    /// The prefix of all claims, catalogs and pages. Topic ids follow it.
    package static let partitionsPrefix = "martlet/partitions/"

    /// An object below `catalogsPrefix`.
    package enum Entry: Equatable, Sendable {
        case claim(WriterID)
        case catalog(CatalogVersion)
        /// A page, with the version of the catalog for which it was written.
        case page(CatalogVersion)

        /// The writer of the object.
        package var writer: WriterID {
            switch self {
            case .claim(let writer): writer
            case .catalog(let version), .page(let version): version.writer
            }
        }
    }

    package let topicID: KafkaUUID
    package let partition: Int32

    package init(topicID: KafkaUUID, partition: Int32) {
        self.topicID = topicID
        self.partition = partition
    }

    // MARK: Segments

    /// Returns the prefix of the segments of all partitions of a topic.
    package static func segmentsPrefix(topic: String, topicID: KafkaUUID) -> String {
        "\(topic)-\(topicID)/"
    }

    /// Returns the prefix of the partition's segments.
    package func segmentsPrefix(topic: String) -> String {
        Self.segmentsPrefix(topic: topic, topicID: topicID) + "\(partition)/"
    }

    /// Returns the key of a segment's objects, without their suffixes.
    package func segmentKey(topic: String, baseOffset: Offset, id: KafkaUUID) -> String {
        segmentsPrefix(topic: topic) + Self.padded(baseOffset.rawValue, 20) + "-\(id)"
    }

    /// Returns the key without its suffix if `key` names one of a segment's three objects.
    package static func segmentKey(ofObject key: String) -> String? {
        guard let dot = key.lastIndex(of: "."),
            RemoteSegment.suffixes.contains(String(key[dot...])),
            let name = key[..<dot].split(separator: "/").last, name.utf8.count == 43,
            Int64(name.prefix(20)) != nil, KafkaUUID(String(name.suffix(22))) != nil
        else { return nil }
        return String(key[..<dot])
    }

    /// Returns the base offset of a segment's object; `nil` for any other key.
    package static func baseOffset(ofObject key: String) -> Offset? {
        segmentKey(ofObject: key).flatMap { Int64($0.suffix(43).prefix(20)) }.map { Offset($0) }
    }

    // MARK: Claims and catalogs

    /// Returns the prefix of the claims, catalogs and pages of all partitions of a topic.
    package static func catalogsPrefix(topicID: KafkaUUID) -> String {
        partitionsPrefix + "\(topicID)/"
    }

    /// The prefix of the partition's claims, catalogs and pages.
    package var catalogsPrefix: String { Self.catalogsPrefix(topicID: topicID) + "\(partition)/" }

    /// Returns the key of a writer's claim.
    package func claimKey(_ writer: WriterID) -> String {
        catalogsPrefix + "claim-" + Self.name(writer)
    }

    /// Returns the key of a catalog.
    package func catalogKey(_ version: CatalogVersion) -> String {
        catalogsPrefix + "catalog-" + Self.name(version)
    }

    /// Returns the key of the page with this index among those that were written for a catalog.
    package func pageKey(_ version: CatalogVersion, index: Int) -> String {
        catalogsPrefix + "page-" + Self.name(version) + "-\(index)"
    }

    /// Returns the partition and the meaning of a key below `partitionsPrefix`, or `nil` if the
    /// layout has no such key.
    package static func parse(_ key: String) -> (layout: BucketLayout, entry: Entry)? {
        guard key.hasPrefix(partitionsPrefix) else { return nil }
        let parts = key.utf8.dropFirst(partitionsPrefix.utf8.count).split(
            separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        guard parts.count == 3, let topicID = KafkaUUID(String(Substring(parts[0]))),
            let partition = Int32(Substring(parts[1])), partition >= 0,
            let entry = entry(named: parts[2])
        else { return nil }
        return (BucketLayout(topicID: topicID, partition: partition), entry)
    }

    /// Returns the meaning of the last component of a key.
    static func entry(named name: Substring.UTF8View) -> Entry? {
        let fields = name.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        let numbers = fields.dropFirst().compactMap { Int64(Substring($0)) }
        guard numbers.count >= 4, numbers.count == fields.count - 1,
            let generation = Int32(exactly: numbers[0]), let epoch = Int32(exactly: numbers[1])
        else { return nil }
        let writer = WriterID(
            generation: generation, epoch: LeaderEpoch(epoch), brokerEpoch: numbers[2],
            session: numbers[3])
        switch (String(Substring(fields[0])), numbers.count) {
        case ("claim", 4): return .claim(writer)
        case ("catalog", 5): return .catalog(CatalogVersion(writer: writer, sequence: numbers[4]))
        case ("page", 6): return .page(CatalogVersion(writer: writer, sequence: numbers[4]))
        default: return nil
        }
    }

    private static func name(_ writer: WriterID) -> String {
        [
            padded(Int64(writer.generation), 10), padded(Int64(writer.epoch.rawValue), 10),
            padded(writer.brokerEpoch, 19), padded(writer.session, 12),
        ].joined(separator: "-")
    }

    private static func name(_ version: CatalogVersion) -> String {
        name(version.writer) + "-" + padded(version.sequence, 12)
    }

    private static func padded(_ number: Int64, _ width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
    }
}
