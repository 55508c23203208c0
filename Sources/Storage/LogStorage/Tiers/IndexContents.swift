import KafkaWire

/// Decodes index files that are in memory, such as those of a remote segment. A trailing partial
/// entry is ignored. The entries are untrusted, so the caller must check them against the log.
package enum IndexContents {
    /// Returns the entries of an `.index` file: a batch's last offset and its position.
    package static func offsets(
        _ bytes: ArraySlice<UInt8>, baseOffset: Offset
    ) -> [(offset: Offset, position: Int)] {
        entries(bytes, size: OffsetIndex.entrySize) { start in
            let distance = integer(bytes, start, count: 4)
            return (offset(baseOffset, distance), Int(integer(bytes, start + 4, count: 4)))
        }
    }

    /// Returns the entries of a `.timeindex` file: the largest timestamp so far, and the last
    /// offset of its batch.
    package static func timestamps(
        _ bytes: ArraySlice<UInt8>, baseOffset: Offset
    ) -> [(timestamp: Int64, offset: Offset)] {
        entries(bytes, size: TimeIndex.entrySize) { start in
            let distance = integer(bytes, start + 8, count: 4)
            return (integer(bytes, start, count: 8), offset(baseOffset, distance))
        }
    }

    /// Returns the entries of a `.txnindex` file.
    package static func abortedTransactions(_ bytes: ArraySlice<UInt8>) -> [AbortedTransaction] {
        entries(bytes, size: TransactionIndex.entrySize) { start in
            AbortedTransaction(
                producerID: ProducerID(integer(bytes, start + 2, count: 8)),
                firstOffset: Offset(integer(bytes, start + 10, count: 8)),
                lastOffset: Offset(integer(bytes, start + 18, count: 8)),
                lastStableOffset: Offset(integer(bytes, start + 26, count: 8)))
        }
    }

    private static func entries<Entry>(
        _ bytes: ArraySlice<UInt8>, size: Int, _ entry: (Int) -> Entry
    ) -> [Entry] {
        (0..<bytes.count / size).map { entry(bytes.startIndex + $0 * size) }
    }

    private static func offset(_ base: Offset, _ distance: Int64) -> Offset {
        Offset(base.rawValue.saturatingSum(distance))
    }

    private static func integer(_ bytes: ArraySlice<UInt8>, _ start: Int, count: Int) -> Int64 {
        var value: Int64 = 0
        for index in start..<start + count { value = value << 8 | Int64(bytes[index]) }
        return value
    }
}
