import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import RemoteLog

extension PartitionCell {
    /// Returns the timestamp of the batch that contains `offset`, or of the next batch. For a
    /// remote offset, returns its segment's largest timestamp, or else the first local batch's.
    package func timestamp(at offset: Offset) -> Int64? {
        let remoteTime = locked { replica -> Int64? in
            let offset = max(offset, replica.log.logStartOffset)
            guard offset < replica.log.localStartOffset, let catalog = remote?.catalog,
                let index = catalog.segmentIndex(of: offset)
            else { return nil }
            return catalog.segments[index].maxTimestamp
        }
        if let remoteTime, remoteTime >= 0 { return remoteTime }
        do {
            let read = try lookUp { replica throws(LogError) in
                try replica.log.read(
                    from: max(offset, replica.log.localStartOffset), maxBytes: 1,
                    upTo: replica.highWatermark, atLeastOneBatch: true)
            }
            return try read.slice?.firstTimestamp()
        } catch {
            // The log was truncated concurrently or the disk is failing. The code that serves the
            // partition reports that.
            return nil
        }
    }
}

extension FileSlice {
    /// Returns the first record's timestamp from its batch header, or `nil` if it has none.
    fileprivate func firstTimestamp() throws -> Int64? {
        let bytes = try file.readBytes(
            at: position, count: min(count, RecordBatchHeader.byteCount))
        // Bytes have no padding.
        let header = try unsafe RecordBatchHeader(bytes.span.bytes, at: 0)
        return header.baseTimestamp >= 0 ? header.baseTimestamp : nil
    }
}
