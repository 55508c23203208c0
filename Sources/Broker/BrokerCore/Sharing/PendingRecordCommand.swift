import KafkaProtocol
import KafkaWire
import NodeStatus
import ShareLeaders
import SharePartitions

/// An operator's `RecordCommand` on the partition's leader. It needs no session, and loads the
/// share-partition if no member has.
struct PendingRecordCommand {
    /// The interval at which a command checks whether the state has been read, and the time after
    /// which it fails, in ms.
    static let pollMs: Int64 = 20
    private static let timeoutMs: Int64 = 15_000

    private let caller: ShareCaller
    private let id: TopicIDPartition
    private let command: RecordCommand
    private let offset: Int64

    /// - Throws: INVALID_REQUEST unless the acknowledgements are one command for one offset.
    init(
        _ named: [(id: TopicIDPartition, batches: ShareCaller.Batches)], from caller: ShareCaller
    ) throws(ShareError) {
        guard named.count == 1, named[0].batches.count == 1, let batch = named[0].batches.first,
            batch.first == batch.last, batch.types.count == 1,
            let command = RecordCommand(rawValue: batch.types[0])
        else {
            throw ShareError(
                .invalidRequest, "\(RecordCommand.memberID) must release or reject one offset.")
        }
        self.caller = caller
        self.command = command
        id = named[0].id
        offset = batch.first
    }

    /// Runs the command, and responds once its effect is committed.
    func start() {
        let ticket = caller.loop.suspend(caller.context)
        attempt(on: nil, caller.context.now) { error, now in
            var builder = ShareResponses(caller)
            let response = builder.acknowledgeResponse([(id, error)])
            caller.loop.completed(ticket, message: response, now: now)
        }
    }

    /// - Parameter known: the share-partition of the last attempt, which has the error of its load.
    private func attempt(
        on known: ShareCell?, _ now: ClockReading,
        then: @escaping (ShareError?, ClockReading) -> Void
    ) {
        let cell: ShareCell
        do throws(ShareError) {
            cell = if let known { known } else { try caller.sharePartition(id, now: now) }
        } catch {
            return then(error, now)
        }
        var isApplied = false
        var isUnloaded = false
        ShareDriver(cell, on: caller.loop).commit(now) { leader throws(ShareError) in
            let needsWrite = try leader.perform(command, at: offset)
            isApplied = needsWrite != nil
            isUnloaded = leader.isUnloaded
            return needsWrite == true
        } then: { error, now in
            guard !isApplied, error == nil else { return then(error, now) }
            guard now.monotonicMs - caller.context.now.monotonicMs < Self.timeoutMs else {
                let message = "The share-partition is still loading. Try again."
                return then(ShareError(.requestTimedOut, message), now)
            }
            caller.loop.after(Self.pollMs, now: now) { _, now in
                attempt(on: isUnloaded ? nil : cell, now, then: then)
            }
        }
    }
}
