import KafkaText
public import ConnectCore

/// Offsets of sources by connector and part of the source, in the bytes that Kafka Connect stores:
/// `["connector",{"filename":"a.txt"}]` → `{"position":8}`.
///
/// Java finds an offset by the exact bytes of its key, in whatever order its hash map has the
/// fields: keys are compared by their meaning here, and keep the bytes that they were found with.
public struct StoredOffsets: Sendable {
    private struct Key: Hashable {
        let connector: UTF8Key
        let partition: ConnectMap

        init(connector: String, partition: ConnectMap) {
            self.connector = UTF8Key(connector)
            self.partition = partition
        }
    }

    /// In the order in which they came. What cannot be understood stays as it is.
    private var stored: [OffsetsFile.Entry] = []
    private var places: [Key: Int] = [:]

    /// Offsets out of a file or topic; of two with one key the later counts.
    public init(_ entries: [OffsetsFile.Entry]) {
        for entry in entries { read(entry) }
    }

    /// Takes in another entry of the file or topic, which counts from now on.
    public mutating func read(_ entry: OffsetsFile.Entry) {
        if let key = entry.key.flatMap(Self.key) {
            set(key, entry.key, entry.value)
        } else {
            stored.append(entry)
        }
    }

    /// What to write into a topic for an offset, nil to delete it: under the bytes of the key that
    /// were found there.
    public func entry(
        _ connector: String, _ partition: ConnectMap, _ offset: ConnectMap?
    ) -> OffsetsFile.Entry {
        let place = places[Key(connector: connector, partition: partition.asStored)]
        let key = place.flatMap { stored[$0].key }
        return .init(
            key: key ?? PlainJSON.bytes(.array([.string(connector), .map(partition)])),
            value: offset.map { PlainJSON.bytes(.map($0)) })
    }

    /// All that is to be stored. Deleted offsets are left out.
    public var entries: [OffsetsFile.Entry] { stored.filter { $0.key == nil || $0.value != nil } }

    /// The offset of a part of a connector's source. Setting nil deletes it.
    public subscript(connector: String, partition: ConnectMap) -> ConnectMap? {
        get {
            let place = places[Key(connector: connector, partition: partition.asStored)]
            return place.flatMap { stored[$0].value }.flatMap(Self.map)
        }
        set {
            let key = Key(connector: connector, partition: partition.asStored)
            let bytes = PlainJSON.bytes(.array([.string(connector), .map(partition)]))
            set(key, bytes, newValue.map { PlainJSON.bytes(.map($0)) })
        }
    }

    /// All offsets of a connector, in the order in which they came.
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

    private static func key(_ bytes: [UInt8]) -> Key? {
        guard let parts = PlainJSON.value(bytes)?.array, parts.count == 2,
            let connector = parts[0].string, let partition = parts[1].map
        else { return nil }
        return Key(connector: connector, partition: partition)
    }

    private static func map(_ bytes: [UInt8]) -> ConnectMap? { PlainJSON.value(bytes)?.map }
}

extension ConnectMap {
    /// The map as it comes back from a store: with 64 bits in each whole number.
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
