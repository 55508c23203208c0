import KafkaProtocol
import KafkaText

/// A member's reported task state: the changelog offsets that it has reached, and the changelogs'
/// end offsets.
struct TaskOffsets {
    var reached: [StreamsTask: Int64] = [:]
    var ends: [StreamsTask: Int64] = [:]
}

extension GroupMachine {
    /// Returns the task offsets that all members have reported, including those in this request.
    func offsets(
        in request: StreamsGroupHeartbeatRequest
    ) throws(GroupError) -> UTF8Dictionary<TaskOffsets> {
        var offsets: UTF8Dictionary<TaskOffsets> = [:]
        if case .streams(let group) = groups[request.groupID] { offsets = group.transient.offsets }
        guard request.taskOffsets != nil || request.taskEndOffsets != nil else { return offsets }
        var own = offsets[request.memberID] ?? .init()
        if let reached = request.taskOffsets { own.reached = try Self.byTask(reached) }
        if let ends = request.taskEndOffsets { own.ends = try Self.byTask(ends) }
        offsets[request.memberID] = own
        return offsets
    }

    private static func byTask(
        _ offsets: [StreamsGroupHeartbeatRequest.TaskOffset]
    ) throws(GroupError) -> [StreamsTask: Int64] {
        var result: [StreamsTask: Int64] = [:]
        for entry in offsets {
            let task = StreamsTask(subtopology: entry.subtopologyID, partition: entry.partition)
            guard result.updateValue(entry.offset, forKey: task) == nil else {
                throw GroupError(
                    .invalidRequest,
                    "Task offsets contain a duplicate entry for subtopology \(task.subtopology) "
                        + "and partition \(task.partition).")
            }
        }
        return result
    }
}
