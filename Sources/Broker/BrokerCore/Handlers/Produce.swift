import BrokerMetrics
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import Replication

extension API {
    /// Requires WRITE on the topics, and on the transactional id if there is one.
    static let produce = API(
        inPlace: .produce, needs: .named((.write, .topic), (.write, .transactionalID))
    ) { loop, frame, start, context throws(RequestError) in
        try ProduceHandler(loop: loop).produce(&frame, bodyStart: start, context)
    }
}

/// Produce (key 0): appends each partition's batches in place and responds according to `acks`.
///
/// `acks=0` gets no response, `acks=1` gets it after the write, and `acks=-1` once the high
/// watermark has passed the batches, which in `flushed` mode means that they are on disk.
struct ProduceHandler {
    let loop: BrokerLoop

    func produce(
        _ frame: inout MutableRawSpan, bodyStart: Int, _ context: RequestContext
    ) throws(RequestError) {
        let exchange = loop.spareExchanges.take()
        do {
            try exchange.read(
                frame.bytes, from: bodyStart, version: context.apiVersion,
                likely: loop.lastTopic?.name ?? "")
        } catch {
            throw .badBody(.produce, context.apiVersion, error)
        }
        guard exchange.isTransactional else { return produceNow(exchange, &frame, context) }
        // ACLs are checked against the transactional id, so it must not be empty.
        guard let id = exchange.transactionalID, !id.isEmpty,
            loop.allows(.write, .transactionalID, id, context)
        else { return reject(exchange, .transactionalIDAuthorizationFailed, context) }
        produceInTransaction(exchange, &frame, context)
    }

    /// Appends each partition's batch unless transaction verification rejected it, then responds or
    /// waits for replication. `admission` holds the verification results; `nil` outside
    /// transactions.
    func produceNow(
        _ exchange: ProduceExchange, _ frame: inout MutableRawSpan, _ context: RequestContext,
        _ admission: ProduceAdmission? = nil
    ) {
        let ticket = loop.delayed.newTicket()
        for topic in exchange.topics {
            let found = loop.topic(id: topic.id, name: topic.name, for: .write, context)
            for position in topic.partitions {
                if found.denial == nil, let failure = admission?.rejections[position] {
                    exchange.fail(position, failure.error, failure.message)
                    continue
                }
                let partition = exchange.partitions[position]
                guard let cell = found[partition.index] else {
                    let error =
                        found.denial
                        ?? loop.view.lookupError(
                            id: topic.id, name: topic.name, version: context.apiVersion,
                            partition.index)
                    countFailure(error, in: nil)
                    exchange.fail(position, error)
                    continue
                }
                var batches = frame._mutatingExtracting(partition.records)
                do {
                    try check(batches.bytes, acks: exchange.acks, for: cell, context)
                    try append(
                        &batches, to: cell, exchange, position,
                        admission?.check(position) ?? .needs(nil), ticket, context)
                } catch {
                    fail(exchange, position, in: cell, error)
                }
            }
        }
        exchange.throttleMs = max(
            context.throttleMs, loop.throttle(frame.byteCount, .produce, context))
        guard exchange.isWaiting else { return finishProduce(exchange, context) }
        loop.delayed.add(
            PendingRequest(context: context, kind: .produce(exchange)), ticket: ticket,
            deadline: context.now.deadline(afterMs: Int64(exchange.timeoutMs)))
    }

    /// Validates a partition's batches against request-level rules. The log performs all other
    /// checks.
    private func check(
        _ records: RawSpan, acks: Int16, for cell: PartitionCell, _ context: RequestContext
    ) throws(ProduceFailure) {
        guard (-1...1).contains(acks) else { throw .error(.invalidRequiredAcks) }
        // Kafka's own admin client may write to internal topics, to repair a coordinator's log.
        guard !cell.isInternal || context.clientID == "__admin_client" else {
            throw .error(
                .invalidTopicException,
                "records cannot be produced to the internal topic \(cell.topicPartition.topic)")
        }
        guard !records.isEmpty else {
            throw .error(.invalidRecord, "the request has no records for this partition")
        }
        guard let header = try? RecordBatchHeader(records, at: 0), header.magic == 2 else { return }
        // KIP-110
        if context.apiVersion < 7, header.compression == .zstd {
            throw .error(
                .unsupportedCompressionType,
                "zstd compression requires Produce version 7 or later, but the request has "
                    + "version \(context.apiVersion)")
        }
        if header.sizeInBytes < records.byteCount,
            (try? RecordBatchHeader(records, at: header.sizeInBytes)) != nil
        {
            throw .error(
                .invalidRecord,
                "a Produce request must contain exactly one record batch per partition")
        }
    }

    /// Appends the batches of one partition. With `acks=-1` the high watermark wakes `ticket` once
    /// it has passed them, if it has not yet.
    private func append(
        _ batches: inout MutableRawSpan, to cell: PartitionCell, _ exchange: ProduceExchange,
        _ position: Int, _ check: TransactionCheck, _ ticket: WaitTicket, _ context: RequestContext
    ) throws(ProduceFailure) {
        let (acks, durability) = (exchange.acks, loop.view.settings.durability)
        let replica = cell.enter()
        defer { cell.leave() }
        guard let epoch = replica.leaderEpoch else { throw .error(replica.unavailableError) }
        if acks == -1, replica.lacksReplicas {
            sometimes(.produceLacksReplicas)
            throw .error(
                .notEnoughReplicas,
                "\(cell.topicPartition) has \(replica.inSyncCount) in-sync replicas, but "
                    + "min.insync.replicas requires \(replica.minInSyncReplicas)")
        }
        // With `acks=all` in `flushed` mode, the write to the file may be deferred until the sync,
        // because the response waits for that sync anyway.
        let awaitsSync = acks == -1 && durability == .flushed
        let (log, bytes) = (replica.log, batches.byteCount)
        let info: AppendInfo
        do {
            info = try log.append(
                &batches, origin: .client, leaderEpoch: epoch, now: context.now.wallMs,
                check: check, mayDeferWrite: awaitsSync || loop.joinedWrites.isOpen)
        } catch {
            throw .log(error)
        }
        if !awaitsSync, log.hasDeferredWrite { loop.joinedWrites.add(cell, of: context.connection) }
        loop.traffic.countProduced(info, bytes: bytes, in: cell)
        exchange.succeed(position, info, logStartOffset: log.logStartOffset)
        let wakes = replica.appended(durability: durability)
        if !wakes.isEmpty { loop.emit(.wake(wakes)) }
        if acks == -1 {
            let end = info.lastOffset + 1
            guard replica.highWatermark < end else { return }
            replica.awaitHighWatermark(end, ticket: ticket)
            exchange.wait(for: end, in: cell, stepDowns: replica.stepDowns, position)
        } else {
            replica.acknowledgeAll(durability: durability)
        }
        loop.requestFlush(replica, cell)
    }

    /// Records a partition's failure. The caller must not hold the lock of `cell`.
    private func fail(
        _ exchange: ProduceExchange, _ position: Int, in cell: PartitionCell,
        _ failure: ProduceFailure
    ) {
        func fail(_ error: KafkaError, _ message: String?, _ records: [RecordRejection] = []) {
            countFailure(error, in: cell)
            exchange.fail(position, error, message, records)
        }
        switch failure {
        case .error(let error, let message): fail(error, message)
        case .log(.kafka(let error, let message)): fail(error, message)
        case .log(.invalidRecords(let error, let records)):
            fail(error, "\(records.count) records in the batch failed validation", records)
        case .log(.io(let cause)):
            sometimes(.produceMeetsBadDisk)
            loop.emit(.directoryFailed(path: cell.logDirectory, cause))
            fail(.kafkaStorageError, "the log directory failed: \(cause.message)")
        }
    }

    /// Counts a rejected append. The caller must not hold the lock of `cell`.
    private func countFailure(_ error: KafkaError, in cell: PartitionCell?) {
        loop.meter.failed(RequestKind(apiKey: APIKey.produce.rawValue), error: error.rawValue)
        loop.traffic.countFailedProduce(in: cell)
    }

    /// Sends the response. With `acks=0`, a failure can only be signalled by closing the
    /// connection, as Kafka does.
    func finishProduce(_ exchange: ProduceExchange, _ context: RequestContext) {
        if exchange.acks != 0 {
            var hints = LeaderHints(loop.view, listener: context.listener)
            let version = context.apiVersion
            loop.respond(to: context, partitions: exchange.partitions.count) {
                writer throws(WireError) in
                try exchange.encode(to: &writer, version: version, hints: &hints)
            }
        } else if let error = exchange.firstError {
            loop.close(context.connection, "produce with acks=0 failed: \(error.name)")
        } else {
            loop.finish(context, with: nil)
        }
        loop.spareExchanges.keep(exchange)
    }

    /// Responds to a delayed request once none of its partitions is waiting.
    func retry(
        _ exchange: ProduceExchange, _ context: RequestContext, ticket: WaitTicket, expired: Bool
    ) {
        exchange.settle(ticket: ticket, expired: expired)
        guard !exchange.isWaiting else { return }
        loop.delayed.remove(ticket)
        finishProduce(exchange, context)
    }
}

/// Why a partition's batches were not appended.
private enum ProduceFailure: Error {
    case error(KafkaError, String? = nil)
    indirect case log(AppendError)
}
