import KafkaReplication
import KafkaWire
import LogStorage

extension PartitionCell {
    /// Returns the batches from `offset` on, at least one if there is any. Blocks, so it must run
    /// on an I/O thread.
    ///
    /// - Throws: `LogError` or `FileError`.
    package func batches(from offset: Offset, maxBytes: Int) throws -> [UInt8] {
        var prefetches = 0
        while true {
            let read = try locked { replica in
                Result {
                    try replica.log.read(
                        from: offset, maxBytes: maxBytes, upTo: replica.log.logEndOffset,
                        atLeastOneBatch: true, cachedOnly: prefetches < Self.maxPrefetches)
                }
            }.get()
            guard let cold = read.cold else { return try read.slice?.bytes() ?? [] }
            try cold.prefetch()
            prefetches += 1
        }
    }
}
