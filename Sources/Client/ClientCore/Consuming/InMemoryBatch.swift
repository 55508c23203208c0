import KafkaRecords
package import KafkaWire

extension ConsumerBatch {
    /// Creates a batch from in-memory records, for tests and other code that runs without a broker.
    ///
    /// - Parameter first: the offset of the first record. The others follow consecutively.
    package init(_ records: [ProducerRecord], of partition: TopicPartition, from first: Offset) {
        var bytes: [UInt8] = []
        var layouts: [RecordLayout] = []
        for (index, record) in records.enumerated() {
            var layout = RecordLayout(
                offset: first + Int64(index), timestamp: record.timestamp ?? -1)
            if let key = record.key {
                layout.keyStart = Int32(bytes.count)
                layout.keySize = Int32(key.count)
                bytes += key
            }
            if let value = record.value {
                layout.valueStart = Int32(bytes.count)
                layout.valueSize = Int32(value.count)
                bytes += value
            }
            if !record.headers.isEmpty {
                layout.headerCount = Int32(record.headers.count)
                layout.headersStart = Int32(bytes.count)
                bytes += Self.encoded(record.headers)
                layout.headersEnd = Int32(bytes.count)
            }
            layouts.append(layout)
        }
        let source = RecordSource(
            partition, leaderEpoch: 0, timestampType: .createTime, bytes: bytes)
        self.init(
            partition: partition, records: Records(source: source, layouts: layouts),
            nextOffset: first + Int64(records.count), leaderEpoch: LeaderEpoch(0), generation: 0)
    }

    /// Encodes headers as in a record batch, without their count.
    private static func encoded(_ headers: [RecordHeader]) -> [UInt8] {
        var writer = WireWriter()
        for field in headers.flatMap({ [Array($0.key.utf8), $0.value] }) {
            writer.writeVarint(Int32(field?.count ?? -1))
            if let field { writer.writeRaw(field) }
        }
        return writer.toArray()
    }
}
