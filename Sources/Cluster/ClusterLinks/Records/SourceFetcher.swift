import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// Fetches records from one broker of the source, as a `read_uncommitted` consumer. The next fetch
/// follows each response immediately.
final class SourceFetcher {
    /// The partitions that the broker leads, in order of name.
    var partitions: [CopiedPartition] = []
    private(set) var isBusy = false
    private let address: HostPort
    private let context: LinkContext
    private let throttle: CopyThrottle
    /// Called when a partition needs something other than records.
    private let interrupted: () -> Void
    private var session = SourceSession()
    /// The generation in which each partition joined the session.
    private var members: [TopicPartition: (partition: CopiedPartition, generation: Int)] = [:]
    private var search = OversizeSearch()

    /// The time for which the source may hold a fetch, in ms.
    static let maxWaitMs: Int32 = 500
    /// The interval at which a partition with a full `Backlog` is checked.
    private static let backlogWaitMs: Int32 = 20

    init(
        _ address: HostPort, _ context: LinkContext, _ throttle: CopyThrottle,
        interrupted: @escaping () -> Void
    ) {
        self.address = address
        self.context = context
        self.throttle = throttle
        self.interrupted = interrupted
    }

    /// Sends a fetch unless one is in flight or nothing can be fetched.
    func fetch() {
        let settings = context.settings
        guard !isBusy, !context.isStopped, !settings.isPaused else { return }
        let rate = settings.maxBytesPerSecond
        let pauseMs = throttle.pauseMs(rate: rate, context.host.now)
        guard pauseMs == 0 else { return wait(pauseMs) }
        // Only a single batch can then make a response too large.
        let limit = Int64(max(1, context.host.maxResponseBytes / 2))
        let maxBytes = Int32(min(settings.fetchMaxBytes, rate ?? .max, limit))
        let (items, isHeld) = nextItems(maxBytes: maxBytes)
        guard !items.isEmpty else {
            session.isInvalid = true
            if isHeld { wait(Int64(Self.backlogWaitMs)) }
            return
        }
        var (request, versions) = session.request(items)
        request.maxBytes = maxBytes
        request.maxWaitMs = isHeld || search.isActive ? Self.backlogWaitMs : Self.maxWaitMs
        isBusy = true
        let route = SourceRoute(address: address, connection: settings.connection, isFetch: true)
        context.host.send(request, versions: versions, to: route) { [self, items] result in
            isBusy = false
            if !context.isStopped { handle(result, to: items, maxBytes: Int(maxBytes)) }
            fetch()
        }
    }

    /// Returns the items of the next fetch, and whether a partition has to wait for a later one.
    private func nextItems(maxBytes: Int32) -> ([SourceSession.Item], isHeld: Bool) {
        var items: [SourceSession.Item] = []
        var isHeld = false
        let before = members
        members.removeAll(keepingCapacity: true)
        for partition in selection() {
            guard case .records(let leader) = partition.need else { continue }
            guard let item = partition.item(from: leader, maxBytes: maxBytes) else {
                isHeld = true
                if partition.need == .route { interrupted() }
                continue
            }
            // The source would not repeat the offsets of a partition that it has in the session.
            if let old = before[item.partition],
                old.partition !== partition || old.generation != partition.generation
            {
                session.isInvalid = true
            }
            members[item.partition] = (partition, partition.generation)
            items.append(item)
        }
        // A suspect that has to wait must not hold back the other partitions.
        if items.isEmpty { search = OversizeSearch() }
        return (items, isHeld)
    }

    /// Returns the partitions that need records, or some of them while a search is in progress.
    private func selection() -> [CopiedPartition] {
        let ready = partitions.filter {
            if case .records(let leader) = $0.need { leader.address == address } else { false }
        }
        if !search.isActive, let known = ready.first(where: \.isOversized) {
            search.suspect([known.name])
        }
        guard search.isActive else { return ready }
        let selected = search.select(from: ready.map(\.name))
        return ready.filter { selected.contains($0.name) }
    }

    private func wait(_ ms: Int64) {
        isBusy = true
        context.after(ms: ms) { [self] in
            isBusy = false
            fetch()
        }
    }

    /// Returns the partition of a request, unless it has changed since.
    private func current(_ item: SourceSession.Item) -> CopiedPartition? {
        guard let (partition, generation) = members[item.partition],
            partition.generation == generation, partition.need == .records(item.leader),
            partition.isAt(item.offset)
        else { return nil }
        return partition
    }

    private func handle(
        _ result: Result<(FetchResponse, [UInt8]), LinkFinding>, to items: [SourceSession.Item],
        maxBytes: Int
    ) {
        let requested = items.compactMap(current)
        var problem: LinkFinding?
        switch result {
        case .failure(let failure) where failure.kind == .conflict:
            session.isInvalid = true
            search.suspect(items.map(\.partition))
            if items.count == 1 { requested.first?.postponeOversizedBatch() }
            return
        case .failure(let failure): problem = failure
        case .success(let (response, body)) where response.errorCode == 0:
            session.accepted(response.sessionID)
            throttle.use(body.count, rate: context.settings.maxBytesPerSecond, context.host.now)
            apply(response, body, to: requested)
            let hasRoom = body.count < maxBytes / 2 && response.throttleTimeMs == 0
            return review(items, hasRoom: hasRoom)
        case .success(let (response, _)):
            let error = KafkaError(code: response.errorCode)
            let isRoutine = error == .fetchSessionIDNotFound || error == .invalidFetchSessionEpoch
            problem = isRoutine ? nil : LinkFinding(error, "", "Fetch")
        }
        // New metadata must confirm the cluster and the topics before fetching continues.
        session.isInvalid = true
        for partition in requested { partition.suspend(problem) }
        interrupted()
    }

    /// Notes the partitions that are behind the source, and have received nothing.
    private func review(_ items: [SourceSession.Item], hasRoom: Bool) {
        let waiting = items.compactMap(current).filter(\.isBehind)
        for partition in waiting where hasRoom { partition.note(.empty) }
        guard search.isActive else { return }
        search.received(for: items.map(\.partition), waiting: Set(waiting.map(\.name)))
    }

    private func apply(_ response: FetchResponse, _ body: [UInt8], to requested: [CopiedPartition])
    {
        var waiting = Dictionary(requested.map { ($0.name, $0) }) { $1 }
        // Bytes have no padding.
        let bytes = unsafe body.span.bytes
        for topic in response.responses {
            let name = session.name(of: topic)
            for data in topic.partitions {
                let key = TopicPartition(topic: name, partition: data.partitionIndex)
                guard let partition = waiting.removeValue(forKey: key) else { continue }
                let range = if case .inFrame(let range) = data.records { range } else { 0..<0 }
                partition.receive(data, bytes.extracting(range))
                if case .records = partition.need { continue }
                interrupted()
            }
        }
        // Apache Kafka withholds the whole response, with its errors, from a throttled client.
        guard response.throttleTimeMs == 0 || !response.responses.isEmpty else { return }
        let now = context.host.now
        for partition in requested { partition.confirm(now) }
    }
}

/// Spaces the fetches of one link on one broker, so that they keep to `max.bytes.per.second`.
final class CopyThrottle {
    /// When the bytes so far are paid for (monotonic ns).
    private var paidNs = Int64.min

    /// Returns the time until the next fetch may be sent, in ms. The rate is checked again each
    /// second, because it may have changed.
    func pauseMs(rate: Int64?, _ now: ClockReading) -> Int64 {
        guard rate != nil, paidNs > now.monotonicNs else { return 0 }
        return min(1000, (paidNs - now.monotonicNs) / 1_000_000 + 1)
    }

    /// Charges a response. Up to a second of unused time counts, which covers the round trip.
    func use(_ bytes: Int, rate: Int64?, _ now: ClockReading) {
        guard let rate else {
            paidNs = .min
            return
        }
        paidNs = max(paidNs, now.monotonicNs - 1_000_000_000) + Int64(bytes) * 1_000_000_000 / rate
    }
}
