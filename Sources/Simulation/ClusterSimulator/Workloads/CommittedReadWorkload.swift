import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Reads a partition from the beginning as a `read_committed` consumer. It either reads once to the
/// end after all writes have stopped, waiting for the coordinator to end open transactions, or
/// tails the partition while it is written.
final class CommittedReadWorkload {
    private let world: SimulatedWorld
    private let client: SimulatedClient
    let key: PartitionKey
    private var position: Int64 = 0
    private(set) var found: [RecordID] = []
    /// Receives the records of each response instead of `found`, if they may have any value.
    private var receive: (([Record]) -> Void)?
    /// Receives the records at the end; `nil` for a tailing reader.
    private let done: (([RecordID]) -> Void)?
    private var isStopped = false
    /// How long a fetch waits for records.
    private var waitMs: Int32 = 500

    init(
        _ world: SimulatedWorld, _ key: PartitionKey, done: (([RecordID]) -> Void)? = nil
    ) {
        self.world = world
        self.key = key
        self.done = done
        client = SimulatedClient(world, "committed-\(key)")
    }

    /// Reads all committed records of a partition once its writes have stopped.
    static func records(
        of key: PartitionKey, in world: SimulatedWorld, waitMs: Int32 = 500,
        done: @escaping ([Record]) -> Void
    ) {
        var records: [Record] = []
        let reader = CommittedReadWorkload(world, key) { _ in done(records) }
        reader.receive = { records += $0 }
        reader.waitMs = waitMs
        reader.poll()
    }

    func stop() { isStopped = true }

    func poll() {
        guard !isStopped else { return }
        let request = FetchRequest(
            maxWaitMs: waitMs, minBytes: 1, maxBytes: 1 << 20, isolationLevel: 1,
            topics: [
                .init(
                    topic: key.topic,
                    partitions: [
                        .init(
                            partition: key.partition, fetchOffset: position,
                            partitionMaxBytes: 20_000)
                    ])
            ])
        client.call(request, version: 12, to: .leader(key)) { [self] response in
            guard !isStopped else { return }
            guard let response, let data = response.message.responses.first?.partitions.first,
                data.errorCode == 0
            else { return again() }
            let (records, next) = client.committedRecords(data, of: response, from: position)
            world.trace.record(
                world.scheduler.now,
                "\(key): node \(response.node) returned offsets \(position) to \(next), aborted "
                    + "\((data.abortedTransactions ?? []).map(\.firstOffset))")
            receive?(records)
            for record in records where receive == nil {
                guard let id = RecordID(record.value) else {
                    world.violation(
                        "\(key): offset \(record.offset) has a value that was never produced")
                    continue
                }
                found.append(id)
            }
            let isAtEnd =
                next >= max(data.highWatermark, world.checker.committed(key))
                && data.lastStableOffset == data.highWatermark
            let isStuck = next == position
            position = next
            if isAtEnd, let done { return done(found) }
            if isAtEnd || isStuck { again() } else { poll() }
        }
    }

    private func again() {
        client.forgetRoutes()
        world.scheduler.after(world.draw(50...500) * 1_000_000) { [self] in poll() }
    }
}
