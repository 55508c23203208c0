import KafkaProtocol
import KafkaRecords
import MartletClient
import ToolSupport

/// Reads batches of one partition as they are in a broker's log.
struct LogFetch {
    /// A broker's fetch response for the partition.
    struct Response {
        var error: KafkaError?
        var highWatermark: Int64
        var lastStable: Int64
        var logStart: Int64
        /// The producer ID and first offset of each aborted transaction.
        var aborted: [(producer: Int64, start: Int64)]
        var batches: [(header: RecordBatchHeader, records: [Record])]
    }

    let cluster: AdminSession
    let partition: TopicPartition
    let broker: BrokerID
    /// The replica ID for debugging consumers, which followers also serve.
    private static let debuggingReplica: Int32 = -2
    /// The maximum decompressed size of a batch, in bytes.
    private static let recordBytes = 256 << 20

    /// Fetches batches from `offset`. The first batch is returned in full, regardless of its size.
    /// The broker waits up to `waitMs` for a batch to become readable.
    func read(
        from offset: Int64, bytes: Int32, committedOnly: Bool = false, waitMs: Int32 = 0
    ) throws -> Response {
        let request = FetchRequest(
            replicaID: committedOnly ? -1 : Self.debuggingReplica, maxWaitMs: waitMs,
            minBytes: waitMs > 0 ? 1 : 0,
            isolationLevel: committedOnly ? 1 : 0,
            topics: [
                .init(
                    topic: partition.topic,
                    partitions: [
                        .init(
                            partition: partition.partition, fetchOffset: offset,
                            partitionMaxBytes: bytes)
                    ])
            ])
        let broker = broker
        // Version 13 requires topic IDs instead of names.
        let response = try cluster.call {
            try await $0.send(request, to: .broker(broker), versions: 4...12)
        }
        if response.response.errorCode != 0 {
            throw ClientError.broker(KafkaError(code: response.response.errorCode), message: nil)
        }
        guard let data = response.response.responses.first?.partitions.first else {
            throw ClientError.malformedResponse("the Fetch response does not contain the partition")
        }
        var batches: [(header: RecordBatchHeader, records: [Record])] = []
        if case .inFrame(let range) = data.records {
            batches = try Self.batches(response.frame, range)
        }
        return Response(
            error: data.errorCode == 0 ? nil : KafkaError(code: data.errorCode),
            highWatermark: data.highWatermark, lastStable: data.lastStableOffset,
            logStart: data.logStartOffset,
            aborted: (data.abortedTransactions ?? []).map { ($0.producerID, $0.firstOffset) },
            batches: batches)
    }

    private static func batches(
        _ frame: [UInt8], _ range: Range<Int>
    ) throws -> [(header: RecordBatchHeader, records: [Record])] {
        let bytes = frame.span.bytes.extracting(range)
        var batches: [(header: RecordBatchHeader, records: [Record])] = []
        var iterator = BatchIterator(bytes)
        while let batch = try iterator.next() {
            let records = try BatchReader.records(
                bytes, at: batch.range.lowerBound, limit: recordBytes)
            batches.append((batch.header, records))
        }
        return batches
    }

    /// Calls `body` with every batch from the log start offset to the high watermark.
    func walk(_ body: (RecordBatchHeader, [Record]) throws -> Void) throws {
        var offset = try cluster.offsets(.earliest, of: [partition])[partition]?.rawValue ?? 0
        while true {
            let response = try read(from: offset, bytes: 8 << 20)
            if let error = response.error { throw ClientError.broker(error, message: nil) }
            for (header, records) in response.batches { try body(header, records) }
            guard let last = response.batches.last?.header.lastOffset.rawValue,
                last + 1 < response.highWatermark
            else { return }
            offset = last + 1
        }
    }
}
