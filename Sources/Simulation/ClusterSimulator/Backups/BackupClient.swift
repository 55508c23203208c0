import KafkaProtocol
import KafkaRecords
import KafkaWire

/// The requests that the applications of a `--backups` world share.
extension SimulatedClient {
    /// Repeats a request until `accept` returns `true` for its response.
    func repeatCall<Request: KafkaRequest>(
        _ request: Request, version: Int16, to destination: Destination = .anyone,
        until accept: @escaping (Answer<Request.Response>) -> Bool
    ) {
        call(request, version: version, to: destination) { [self] response in
            if let response, accept(response) { return world.history.countOperation() }
            forgetRoutes()
            world.scheduler.after(world.draw(20...200) * 1_000_000) { [self] in
                repeatCall(request, version: version, to: destination, until: accept)
            }
        }
    }

    /// Returns a request that writes one batch, whose records all have `key`.
    func produceRequest(
        _ values: [[UInt8]], key: String, to partition: PartitionKey,
        builder: consuming RecordBatchBuilder = RecordBatchBuilder(.init())
    ) -> ProduceRequest {
        for value in values {
            builder.append(timestamp: world.wallMs, key: Array(key.utf8), value: value)
        }
        do throws(CompressionError) {
            let batch = try builder.finish()
            let data = ProduceRequest.TopicProduceData(
                name: partition.topic,
                partitionData: [.init(index: partition.partition, records: .bytes(batch))])
            return ProduceRequest(acks: -1, timeoutMs: 2000, topicData: [data])
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
    }

    /// Writes the values at least once, and passes the offset of the first to `then`.
    func write(
        _ values: [[UInt8]], key: String, to partition: PartitionKey,
        then: @escaping (Int64) -> Void
    ) {
        let request = produceRequest(values, key: key, to: partition)
        repeatCall(request, version: 12, to: .leader(partition)) { response in
            guard let result = response.message.responses.first?.partitionResponses.first,
                result.errorCode == 0
            else { return false }
            then(result.baseOffset)
            return true
        }
    }
}

/// An input record. Its offset alone does not identify it, because a restored cluster reuses the
/// offsets of lost records.
struct BackupInput: Hashable, CustomStringConvertible {
    let offset: Int64
    let id: RecordID?

    var description: String { "\(id?.description ?? "-")@\(offset)" }
    /// The value that an application writes for this input.
    var output: [UInt8] { Array(description.utf8) }
}

extension BackupInput {
    init(_ record: Record) { self.init(offset: record.offset.rawValue, id: RecordID(record.value)) }
}
