import KafkaCoordinators
import KafkaProtocol
import KafkaWire
import LogStorage

/// The reason why a produce request cannot append its next batch yet.
indirect enum ProduceWait {
    /// The transaction coordinator must add or verify partitions.
    case coordinator(ProducePlan, PartitionAddition)
    /// The batch is too costly to validate on the event loop.
    case validation(RecordCheck)
    /// The request has more partitions than one step of the loop appends to.
    case nextSlice
}

/// A request waits without blocking its loop, and its frame is copied only if it has to wait. Later
/// produce requests on the connection queue behind it, so that batches stay in order.
extension ProduceHandler {
    /// Queues a request, counting its frame as memory held by the connection.
    @discardableResult func enqueue(
        _ request: ProduceExchange, _ frame: RawSpan, _ context: RequestContext,
        _ progress: ProduceProgress
    ) -> StoredProduce {
        if let client = loop.connections[context.connection] {
            loop.emit(client.hold(frame.byteCount))
        }
        let stored = StoredProduce(request, frame, context, progress)
        loop.produceQueues.append(stored)
        return stored
    }

    /// Starts the work for which the first request of a connection waits.
    func start(_ wait: ProduceWait, for stored: StoredProduce, now: ClockReading) {
        let connection = stored.context.connection
        let version = stored.context.apiVersion
        switch wait {
        case .coordinator(let plan, let addition):
            loop.joinViaAnyBroker(addition, verifyOnly: !plan.raisesEpochs, now: now) {
                [self] errors, now in
                var plan = plan
                plan.apply(errors, version: version)
                loop.produceQueues.first(of: connection)?.progress.admission = plan.admission
                resume(connection, now: now)
            }
        case .validation(let rules):
            stored.progress.validated = [:]
            loop.produceQueues.requestJob(for: connection, rules)
            startJobs()
        case .nextSlice:
            loop.delayed.slices.append { ProduceHandler(loop: $0).resume(connection, now: $1) }
        }
    }

    private func startJobs() {
        while let job = loop.produceQueues.nextJob() {
            let callback = loop.delayed.callback { [unowned loop] (_: Void, now) in
                ProduceHandler(loop: loop).finish(job, now: now)
            }
            let work = BackgroundJob(for: callback, isValidation: true) { _ in job.run() }
            loop.emit(.background(work))
        }
    }

    private func finish(_ job: ValidationJob, now: ClockReading) {
        loop.produceQueues.jobEnded()
        loop.produceQueues.first(of: job.connection)?.progress.validated = job.results
        loop.validationBudget = ValidationJob.inlineBudget
        resume(job.connection, now: now)
        startJobs()
    }

    /// Processes a connection's queued requests until one must wait.
    private func resume(_ connection: ConnectionID, now: ClockReading) {
        while let stored = loop.produceQueues.first(of: connection) {
            if let wait = stored.advance(with: self, now: now) {
                return start(wait, for: stored, now: now)
            }
            loop.produceQueues.removeFirst(of: connection)
            release(stored)
        }
    }

    private func release(_ stored: StoredProduce) {
        guard let client = loop.connections[stored.context.connection] else { return }
        let wasAtLimit = client.isAtLimit(loop.limits)
        loop.emit(client.hold(-stored.byteCount))
        if wasAtLimit && !client.isAtLimit(loop.limits) {
            loop.emit(.resumeReading(client.id, .outstanding))
        }
    }
}
