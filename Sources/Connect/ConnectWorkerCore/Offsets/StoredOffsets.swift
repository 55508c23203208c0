public import ConnectCore
import KafkaText

/// Source offsets by connector and source partition, in Kafka Connect's storage format:
/// `["connector",{"filename":"a.txt"}]` → `{"position":8}`.
///
/// Java looks up an offset by the exact bytes of its key, with fields in `HashMap` order. Here keys
/// are compared by value, and keep the bytes that they were read with. New keys have Java's order.
public struct StoredOffsets: Sendable {
    private struct Key: Hashable {
        let connector: UTF8Key
        let partition: ConnectMap

        init(connector: String, partition: ConnectMap) {
            self.connector = UTF8Key(connector)
            self.partition = partition
        }
    }

    /// The entries in insertion order. Unparsable entries are preserved.
    private var stored: [OffsetsFile.Entry] = []
    private var places: [Key: Int] = [:]
    /// The positions of the other keys, such as that of a Java connector's null partition.
    private var otherPlaces: [[UInt8]?: Int] = [:]

    /// Loads the entries of a file or topic. For duplicate keys, the last entry wins.
    public init(_ entries: [OffsetsFile.Entry]) {
        for entry in entries { read(entry) }
    }

    /// Applies an entry from the file or topic, replacing any earlier one with the same key.
    public mutating func read(_ entry: OffsetsFile.Entry) {
        if let key = entry.key.flatMap(Self.key) {
            set(key, entry.key, entry.value)
        } else if let place = otherPlaces[entry.key] {
            stored[place] = entry
        } else {
            otherPlaces[entry.key] = stored.count
            stored.append(entry)
        }
    }

    /// Returns the encoded offset for an encoded key.
    package func value(forKey key: [UInt8]) -> [UInt8]? {
        place(of: key).flatMap { stored[$0].value }
    }

    /// Returns the entry with the bytes of the equal stored key, if there is one. Compaction then
    /// keeps only the later entry.
    package func withStoredKey(_ entry: OffsetsFile.Entry) -> OffsetsFile.Entry {
        let key = entry.key.flatMap(place).flatMap { stored[$0].key }
        return .init(key: key ?? entry.key, value: entry.value)
    }

    /// Returns the encoded offsets of a connector, in insertion order.
    package func entries(of connector: String) -> [OffsetsFile.Entry] {
        stored.filter { entry in
            let name = entry.key.flatMap(PlainJSON.value)?.array?.first?.string
            return entry.value != nil && name?.hasSameBytes(as: connector) == true
        }
    }

    private func place(of key: [UInt8]) -> Int? {
        Self.key(key).flatMap { places[$0] } ?? otherPlaces[key]
    }

    /// Returns the entry that stores an offset, or a tombstone for nil. It reuses the bytes of an
    /// existing key.
    public func entry(
        _ connector: String, _ partition: ConnectMap, _ offset: ConnectMap?
    ) -> OffsetsFile.Entry {
        let place = places[Key(connector: connector, partition: partition.asStored)]
        let key = place.flatMap { stored[$0].key }
        return .init(
            key: key ?? Self.bytes(connector, partition),
            value: offset.map { PlainJSON.bytes(.map($0)) })
    }

    /// All entries to persist, excluding deleted offsets.
    public var entries: [OffsetsFile.Entry] { stored.filter { $0.key == nil || $0.value != nil } }

    /// The offset of a connector's source partition. Setting nil deletes it.
    public subscript(connector: String, partition: ConnectMap) -> ConnectMap? {
        get {
            let place = places[Key(connector: connector, partition: partition.asStored)]
            return place.flatMap { stored[$0].value }.flatMap(Self.map)
        }
        set {
            let key = Key(connector: connector, partition: partition.asStored)
            set(key, Self.bytes(connector, partition), newValue.map { PlainJSON.bytes(.map($0)) })
        }
    }

    /// Returns all offsets of a connector, in insertion order.
    public func all(of connector: String) -> [(partition: ConnectMap, offset: ConnectMap)] {
        places.filter { $0.key.connector == UTF8Key(connector) }.sorted { $0.value < $1.value }
            .compactMap { key, place in
                stored[place].value.flatMap(Self.map).map { (key.partition, $0) }
            }
    }

    private mutating func set(_ key: Key, _ bytes: [UInt8]?, _ value: [UInt8]?) {
        if let place = places[key] {
            stored[place].value = value
        } else {
            places[key] = stored.count
            stored.append(.init(key: bytes, value: value))
        }
    }

    private static func bytes(_ connector: String, _ partition: ConnectMap) -> [UInt8] {
        let fields = JavaHashOrder.filled(partition.entries)
        return PlainJSON.bytes(.array([.string(connector), .map(fields)]))
    }

    private static func key(_ bytes: [UInt8]) -> Key? {
        guard let parts = PlainJSON.value(bytes)?.array, parts.count == 2,
            let connector = parts[0].string, let partition = parts[1].map
        else { return nil }
        return Key(connector: connector, partition: partition)
    }

    private static func map(_ bytes: [UInt8]) -> ConnectMap? { PlainJSON.value(bytes)?.map }
}

extension ConnectMap {
    /// The map after a round trip through storage, with all integers as int64.
    public var asStored: ConnectMap {
        let isStored = entries.allSatisfy { entry in
            switch entry.value {
            case .string, .int64, .boolean, .null: true
            default: false
            }
        }
        return isStored ? self : PlainJSON.value(PlainJSON.bytes(.map(self)))?.map ?? self
    }
}
