import KafkaProtocol
import MartletClient
import ToolSupport

/// Runs many `RangeComparison`s at once. Each round sends one fetch to every leader that has
/// records for them, in both clusters concurrently.
final class RangeFetcher {
    /// A comparison and its result.
    final class Job {
        let partition: TopicPartition
        var comparison: RangeComparison
        /// The reason why the comparison has not finished.
        fileprivate(set) var failure: VerificationFinding?
        /// Runs from the first fetch without progress, for each side.
        fileprivate var stalls: [LinkSide: Deadline] = [:]

        init(_ partition: TopicPartition, _ comparison: RangeComparison) {
            self.partition = partition
            self.comparison = comparison
        }
    }

    private struct Route: Hashable {
        let side: LinkSide
        let broker: BrokerID
    }

    private typealias Response = Result<AdminResponse<FetchResponse>, ClientError>

    /// The bytes that one round requests from each cluster, which bound the memory.
    private static let roundBytes = 32 << 20
    /// The keys that the running comparisons of compacted partitions track together.
    private static let maxKeys = 4 << 20
    /// How long the fetches of a partition may fail or return nothing, in ms.
    private static let stallMs = 60_000
    private static let backoffMs = 200

    /// The size of the records that were fetched.
    private(set) var bytes: Int64 = 0
    private let source: ComparedCluster
    private let copy: ComparedCluster
    private let partitionBytes: Int
    private var leaders: [LinkSide: [TopicPartition: BrokerID]] = [:]
    private var rounds = 0

    /// - Parameter partitionBytes: the size of a partition's part of a response.
    init(source: ComparedCluster, copy: ComparedCluster, partitionBytes: Int) {
        self.source = source
        self.copy = copy
        self.partitionBytes = partitionBytes
    }

    /// Runs the jobs until each has finished or failed, and calls `progress` after each round.
    func run(_ jobs: [Job], until deadline: Deadline?, progress: () -> Void) throws {
        let width = Self.roundBytes / partitionBytes
        var waiting = jobs[...]
        var active: [Job] = []
        for job in jobs { job.comparison.limitKeys(to: Self.maxKeys / min(width, jobs.count)) }
        while !waiting.isEmpty || !active.isEmpty {
            while active.count < width, let job = waiting.popFirst() { active.append(job) }
            for job in active where job.failure == nil {
                job.comparison.advance(nowMs: Clocks.wall)
            }
            active.removeAll { $0.comparison.isFinished || $0.failure != nil }
            progress()
            guard deadline?.hasPassed != true else { break }
            // The next jobs join the round.
            if active.count == width || waiting.isEmpty, !active.isEmpty { try fetch(for: active) }
        }
        for job in active + waiting {
            let message = "The comparison timed out. Raise --timeout-ms, or omit it."
            job.failure = VerificationFinding(.unchecked, .records, "\(job.partition)", message)
        }
    }

    private func cluster(_ side: LinkSide) -> ComparedCluster { side == .source ? source : copy }

    private func fetch(for jobs: [Job]) throws {
        // Only the first partition of a request receives a batch that exceeds its limit.
        rounds += 1
        let turn = Array(jobs[(rounds % jobs.count)...] + jobs[..<(rounds % jobs.count)])
        let parts = LinkSide.allCases.flatMap { side in
            route(turn.filter { $0.comparison[side].needsFetch }, at: side)
        }
        let requests = try parts.map { route, jobs in
            let admin = try cluster(route.side).session.call { $0 }
            return (admin, route.broker, request(jobs, route.side))
        }
        let responses = blocking {
            await requests.concurrentMap(limit: BulkLimits.brokers) { admin, broker, request in
                await admin.fetch(request, from: broker)
            }
        }
        let before = bytes
        for (part, response) in zip(parts, responses) { take(response, part.jobs, part.route.side) }
        if bytes == before { Clocks.pause(milliseconds: Self.backoffMs) }
    }

    /// Groups jobs into requests, each of which has one isolation level and no partition twice.
    private func route(_ jobs: [Job], at side: LinkSide) -> [(route: Route, jobs: [Job])] {
        let unknown = jobs.filter { leaders[side]?[$0.partition] == nil }
        if !unknown.isEmpty { findLeaders(of: unknown, at: side) }
        var seen: Set<TopicPartition> = []
        var groups: [Route: [Job]] = [:]
        for job in jobs where job.failure == nil && seen.insert(job.partition).inserted {
            guard let broker = leaders[side]?[job.partition] else { continue }
            groups[Route(side: side, broker: broker), default: []].append(job)
        }
        return groups.flatMap { route, jobs in
            Dictionary(grouping: jobs) { $0.comparison[side].readsCommitted }.values
                .map { (route: route, jobs: $0) }
        }
    }

    private func findLeaders(of jobs: [Job], at side: LinkSide) {
        let names = Array(Set(jobs.map(\.partition.topic)))
        let found = Result { try cluster(side).session.call { try await $0.describeTopics(names) } }
        for name in names {
            for entry in (try? found.get()[name]?.get().partitions) ?? [] {
                let id = TopicPartition(topic: name, partition: entry.partition)
                leaders[side, default: [:]][id] = entry.leader
            }
        }
        for job in jobs where leaders[side]?[job.partition] == nil {
            do {
                _ = try found.get()[job.partition.topic]?.get()
                retry(job, side, after: ClientError.broker(.leaderNotAvailable, message: nil))
            } catch {
                retry(job, side, after: error)
            }
        }
    }

    private func request(_ jobs: [Job], _ side: LinkSide) -> FetchRequest {
        var request = FetchRequest(
            replicaID: SpecialReplicaID.consumer, maxWaitMs: 500, minBytes: 1,
            maxBytes: Int32(Self.roundBytes))
        request.isolationLevel = jobs.first?.comparison[side].readsCommitted == true ? 1 : 0
        for job in jobs {
            let id = job.partition
            if request.topics.last?.topic != id.topic {
                request.topics.append(.init(topic: id.topic, partitions: []))
            }
            request.topics[request.topics.count - 1].partitions.append(
                .init(
                    partition: id.partition, fetchOffset: job.comparison[side].position,
                    partitionMaxBytes: Int32(partitionBytes)))
        }
        return request
    }

    private func take(_ response: Response, _ jobs: [Job], _ side: LinkSide) {
        let reply: AdminResponse<FetchResponse>
        do { reply = try response.get() } catch {
            for job in jobs { retry(job, side, after: error) }
            return
        }
        var parts: [TopicPartition: FetchResponse.PartitionData] = [:]
        for topic in reply.response.responses {
            for data in topic.partitions {
                parts[TopicPartition(topic: topic.topic, partition: data.partitionIndex)] = data
            }
        }
        var hasProgress = false
        var idle: [Job] = []
        for job in jobs {
            let position = job.comparison[side].position
            if let data = parts[job.partition] { take(data, reply.frame, job, side) }
            if job.comparison[side].position > position {
                job.stalls[side] = nil
                hasProgress = true
            } else if parts[job.partition]?.errorCode ?? 0 == 0, !job.comparison.isFinished {
                idle.append(job)
            }
        }
        for job in idle where !hasProgress {
            let position = job.comparison[side].position
            retry(job, side, after: ClientError.timedOut("no records from offset \(position)"))
        }
    }

    private func take(
        _ data: FetchResponse.PartitionData, _ frame: [UInt8], _ job: Job, _ side: LinkSide
    ) {
        let error = KafkaError(code: data.errorCode)
        let position = job.comparison[side].position
        let failure = ClientError.broker(error, message: "Offset \(position) cannot be read.")
        if error == .offsetOutOfRange { return skipDeleted(job, side, failure) }
        guard error == .none else { return retry(job, side, after: failure) }
        guard case .inFrame(let range) = data.records else { return }
        bytes += Int64(range.count)
        job.comparison.receive(
            Array(frame[range]),
            aborted: (data.abortedTransactions ?? []).map { ($0.producerID, $0.firstOffset) },
            stable: data.lastStableOffset, from: side)
    }

    private func skipDeleted(_ job: Job, _ side: LinkSide, _ failure: ClientError) {
        do {
            let found = try cluster(side).offsets(.earliest, of: [job.partition])
            guard let start = try found[job.partition]?.get(),
                start > job.comparison[side].position
            else { throw failure }
            job.comparison[side].raiseStart(to: start)
        } catch {
            retry(job, side, after: error)
        }
    }

    /// Fails the job, unless the error is transient and recent.
    private func retry(_ job: Job, _ side: LinkSide, after error: any Error) {
        leaders[side]?[job.partition] = nil
        let limit = job.stalls[side] ?? Deadline(milliseconds: Self.stallMs)
        job.stalls[side] = limit
        let known = error as? ClientError
        guard limit.hasPassed || known?.isTransient != true || known?.kafkaError == .corruptMessage
        else { return }
        job.failure = VerificationFinding(.records, "\(job.partition)", failed: error, at: side)
    }
}

extension Admin {
    fileprivate func fetch(
        _ request: FetchRequest, from broker: BrokerID
    ) async -> Result<AdminResponse<FetchResponse>, ClientError> {
        do throws(ClientError) {
            // Version 13 requires topic IDs, which a source may lack.
            let reply = try await send(
                request, to: .broker(broker), versions: 4...12,
                wait: .milliseconds(request.maxWaitMs))
            let error = KafkaError(code: reply.response.errorCode)
            return error == .none ? .success(reply) : .failure(.broker(error, message: nil))
        } catch {
            return .failure(error)
        }
    }
}
