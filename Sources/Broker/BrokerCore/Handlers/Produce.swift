import BrokerMetrics
import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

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
        let exchange = loop.exchangePool.acquire()
        do {
            try exchange.read(
                frame.bytes, from: bodyStart, version: context.apiVersion,
                likely: loop.lastTopic?.name ?? "")
        } catch {
            throw .badBody(.produce, context.apiVersion, error)
        }
        if exchange.isTransactional {
            // ACLs are checked against the transactional id, so it must not be empty.
            guard let id = exchange.transactionalID, !id.isEmpty,
                loop.allows(.write, .transactionalID, id, context)
            else { return reject(exchange, .transactionalIDAuthorizationFailed, context) }
        }
        var progress = ProduceProgress(ticket: loop.delayed.newTicket())
        if loop.produceQueues.first(of: context.connection) != nil {
            enqueue(exchange, frame.bytes, context, progress)
        } else if let wait = advance(exchange, &frame, context, &progress) {
            start(wait, for: enqueue(exchange, frame.bytes, context, progress), now: context.now)
        }
    }

    /// Appends the remaining batches, then responds or waits for replication. Returns the reason if
    /// the request must wait before its next append.
    func advance(
        _ exchange: ProduceExchange, _ frame: inout MutableRawSpan, _ context: RequestContext,
        _ progress: inout ProduceProgress
    ) -> ProduceWait? {
        if exchange.isTransactional, progress.admission == nil {
            var plan = ProducePlan(raisesEpochs: context.apiVersion >= 12)
            switch plan.read(exchange, frame.bytes, loop, context) {
            case .append: progress.admission = plan.admission
            case .consultCoordinator(let addition): return .coordinator(plan, addition)
            case .reject(let error):
                reject(exchange, error, context)
                return nil
            }
        }
        let isResumed = progress.position > 0
        progress.sliceEnd = progress.position + WorkBudget.slice
        while progress.topic < exchange.topics.count {
            if let wait = appendTopic(exchange, &frame, context, &progress) { return wait }
            progress.topic += 1
        }
        // Earlier batches may have been replicated while no request waited under the ticket.
        if isResumed { exchange.resolveWaits(ticket: progress.ticket, expired: false) }
        exchange.throttleMs = max(
            context.throttleMs, loop.throttle(frame.byteCount, .produce, context))
        if exchange.isWaiting {
            loop.delayed.add(
                PendingRequest(context: context, kind: .produce(exchange)), ticket: progress.ticket,
                deadline: context.now.deadline(afterMs: Int64(exchange.timeoutMs)))
        } else {
            finishProduce(exchange, context)
        }
        return nil
    }

    /// Appends the current topic's batches, up to the first that is too costly for this step.
    private func appendTopic(
        _ exchange: ProduceExchange, _ frame: inout MutableRawSpan, _ context: RequestContext,
        _ progress: inout ProduceProgress
    ) -> ProduceWait? {
        let topic = exchange.topics[progress.topic]
        let found = loop.topic(id: topic.id, name: topic.name, for: .write, context)
        for position in progress.position..<topic.partitions.upperBound {
            progress.position = position
            guard position < progress.sliceEnd else { return .nextSlice }
            if found.denial == nil, let failure = progress.admission?.rejections[position] {
                exchange.fail(position, failure.error, failure.message)
                continue
            }
            PartitionCell.prefetch(after: position, below: topic.partitions.endIndex, for: .append)
            {
                found[exchange.partitions[$0].index]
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
            var batch = frame._mutatingExtracting(partition.records)
            do throws(ProduceFailure) {
                try check(batch.bytes, acks: exchange.acks, for: cell, context)
                let rules = try recordCheck(of: cell, context)
                guard let checked = try validate(batch.bytes, rules, progress) else {
                    return .validation(rules)
                }
                try append(&batch, checked, to: cell, exchange, progress, context)
            } catch {
                fail(exchange, position, in: cell, error)
            }
        }
        progress.position = topic.partitions.upperBound
        return nil
    }

    private func recordCheck(
        of cell: PartitionCell, _ context: RequestContext
    ) throws(ProduceFailure) -> RecordCheck {
        let replica = cell.enter()
        defer { cell.leave() }
        guard replica.leaderEpoch != nil else { throw .error(replica.unavailableError) }
        do { return try replica.log.recordCheck(now: context.now.wallMs) } catch {
            throw .log(error)
        }
    }

    /// Validates the current batch without a lock. Returns `nil` if that exceeds the loop's budget.
    private func validate(
        _ batch: RawSpan, _ rules: RecordCheck, _ progress: ProduceProgress
    ) throws(ProduceFailure) -> CheckedBatch? {
        do throws(AppendError) {
            if let result = progress.validated[progress.position] { return try result.get() }
            return try rules.check(batch, budget: &loop.validationBudget)
        } catch {
            throw .log(error)
        }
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

    /// Appends the batches of one partition. With `acks=-1` the high watermark wakes the request
    /// once it has passed them, if it has not yet.
    private func append(
        _ batches: inout MutableRawSpan, _ checked: CheckedBatch, to cell: PartitionCell,
        _ exchange: ProduceExchange, _ progress: ProduceProgress, _ context: RequestContext
    ) throws(ProduceFailure) {
        let position = progress.position
        let ticket = progress.ticket
        let check = progress.admission?.check(position) ?? .needs(nil)
        let acks = exchange.acks
        let durability = loop.view.settings.durability
        let replica = cell.enter()
        defer { cell.leave() }
        guard let epoch = replica.leaderEpoch else { throw .error(replica.unavailableError) }
        guard loop.hasSpace(batches.byteCount, in: cell, for: .records) else { throw .diskFull }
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
        let log = replica.log
        let bytes = batches.byteCount
        let producers = log.producerCount
        let info: AppendInfo
        do {
            info = try log.append(
                &batches, checked: checked, leaderEpoch: epoch, now: context.now.wallMs,
                check: check, mayDeferWrite: awaitsSync || loop.joinedWrites.isOpen)
        } catch {
            throw .log(error)
        }
        if log.producerCount > producers {
            loop.view.items?.created(1, .producerIDs, by: context.client, now: context.now)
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
        case .diskFull:
            fail(
                .kafkaStorageError,
                "the disk of \(cell.topicPartition) on broker \(loop.view.settings.nodeID) is full "
                    + "(martlet.disk.min.free.bytes); writes resume once space is freed")
        case .log(.kafka(.messageTooLarge, let message)):
            let limit = Int(cell.locked { $0.log.config.maxMessageBytes })
            if exchange.partitions[position].records.count > limit {
                loop.reached(
                    "max.message.bytes", limit, "rejected a write to \(cell.topicPartition)")
            }
            fail(.messageTooLarge, message)
        case .log(.kafka(let error, let message)): fail(error, message)
        case .log(.invalidRecords(let error, let records)):
            fail(error, "\(records.count) records in the batch failed validation", records)
        case .log(.io(let cause)):
            sometimes(.produceMeetsBadDisk)
            loop.emit(.directoryFailed(path: cell.logDirectory, cause))
            fail(.kafkaStorageError, "the log directory failed: \(cause.message)")
        }
    }

    /// Rejects all partitions of the request.
    private func reject(_ request: ProduceExchange, _ error: KafkaError, _ context: RequestContext)
    {
        for position in request.partitions.indices { request.fail(position, error) }
        request.throttleMs = context.throttleMs
        finishProduce(request, context)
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
        loop.exchangePool.recycle(exchange)
    }

    /// Responds to a delayed request once none of its partitions is waiting.
    func retry(
        _ exchange: ProduceExchange, _ context: RequestContext, ticket: WaitTicket, expired: Bool
    ) {
        exchange.resolveWaits(ticket: ticket, expired: expired)
        guard !exchange.isWaiting else { return }
        loop.delayed.remove(ticket)
        finishProduce(exchange, context)
    }
}

/// Why a partition's batches were not appended.
private enum ProduceFailure: Error {
    case error(KafkaError, String? = nil)
    case diskFull
    indirect case log(AppendError)
}
