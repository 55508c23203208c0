import ClientCore
import KafkaWire

/// Back-pressure and commits of a task with async steps.
///
/// A task commits only while no record is inside an async step. Its offsets, stores and outputs
/// then reflect exactly the same input records, whatever precedes or follows the step.
extension StreamTask {
    /// Whether the subtopology has an async step.
    package var hasAsyncSteps: Bool { !context.asyncSteps.isEmpty }

    /// Whether any record is waiting for the result of a call.
    package var hasPendingCalls: Bool { context.asyncSteps.contains(where: \.isBusy) }

    /// The number of records that `takeOutputs` would return.
    package var outputCount: Int { context.outputs.count }

    /// While set, `process` emits the results of calls but reads no input.
    package var isDraining: Bool {
        get { context.isDraining }
        set { context.isDraining = newValue }
    }

    /// Sets the function to call, on any thread, when `process` may be able to continue.
    package func onCallProgress(_ notify: @escaping @Sendable () -> Void) {
        for step in context.asyncSteps { step.onProgress(notify) }
    }

    /// Emits the results of completed calls, and those that operators hold until a commit, which
    /// may start further calls.
    ///
    /// - Returns: whether no call is pending, so that `prepareCommit` may follow.
    package func flushBeforeCommit() throws -> Bool {
        guard hasAsyncSteps else { return true }
        try context.emitAsyncResults()
        guard !hasPendingCalls else { return false }
        for body in context.beforeCommit { try body() }
        return !hasPendingCalls
    }
}

extension TaskContext {
    /// Whether the task may process another input record.
    var acceptsInput: Bool {
        asyncSteps.isEmpty || !(isDraining || asyncSteps.contains(where: \.isFull))
    }

    /// Sends the available results of async steps downstream. A step waits while a later one is
    /// full, so that results do not pile up in front of the slowest step.
    func emitAsyncResults() throws {
        for index in asyncSteps.indices.reversed() {
            let later = asyncSteps[(index + 1)...]
            while !later.contains(where: \.isFull), try asyncSteps[index].emitNext() {}
        }
    }

    /// The input record that is being processed; `nil` in a timer or a commit.
    var currentRecord: ConsumerRecord? { resumedRecord ?? currentQueue?.currentRecord }

    /// Continues the processing of an earlier input record at the stream time that it had, and
    /// applies the fault rule to it if `body` throws.
    func resume(
        _ record: ConsumerRecord?, _ origin: RecordOrigin, at time: Int64, _ body: () throws -> Void
    ) throws {
        let latest = streamTime
        resumedRecord = record
        streamTime = time
        defer {
            resumedRecord = nil
            streamTime = latest
        }
        try with(origin, body)
    }
}

/// A test read results while calls of async steps were pending.
public struct AsyncCallsPending: Error, Equatable, CustomStringConvertible {
    public let description =
        "calls of async steps are pending: call `try await test.finishCalls()` before reading"
}
