import KafkaProtocol
import KafkaText

/// A task of a streams application: one subtopology over one partition.
struct StreamsTask: Hashable, Comparable {
    @ComparedByBytes var subtopology: String
    var partition: Int32

    static func < (a: StreamsTask, b: StreamsTask) -> Bool {
        (UTF8Key(a.subtopology), a.partition) < (UTF8Key(b.subtopology), b.partition)
    }
}

/// A member's tasks, by role.
struct StreamsTasks: Equatable {
    /// The tasks that the member processes.
    var active: Set<StreamsTask> = []
    /// The tasks whose state the member replicates.
    var standby: Set<StreamsTask> = []
    /// The tasks whose state the member is restoring in order to process them later.
    var warmup: Set<StreamsTask> = []

    var isEmpty: Bool { active.isEmpty && standby.isEmpty && warmup.isEmpty }

    func overlaps(_ other: StreamsTasks) -> Bool {
        !active.isDisjoint(with: other.active) || !standby.isDisjoint(with: other.standby)
            || !warmup.isDisjoint(with: other.warmup)
    }

    func isSubset(of other: StreamsTasks) -> Bool {
        active.isSubset(of: other.active) && standby.isSubset(of: other.standby)
            && warmup.isSubset(of: other.warmup)
    }
}

/// The tasks of one subtopology, as represented in protocol messages.
protocol TaskList {
    var subtopologyID: String { get }
    var partitions: [Int32] { get }
    init(subtopologyID: String, partitions: [Int32])
}

extension StreamsGroupHeartbeatRequest.TaskIDs: TaskList {}
extension StreamsGroupHeartbeatResponse.TaskIDs: TaskList {}
extension StreamsGroupDescribeResponse.TaskIDs: TaskList {}
extension StreamsGroupTargetAssignmentMemberValue.TaskIDs: TaskList {}
extension StreamsGroupCurrentMemberAssignmentValue.TaskIDs: TaskList {
    init(subtopologyID: String, partitions: [Int32]) {
        self.init(subtopologyID: subtopologyID, partitions: partitions, assignmentEpochs: nil)
    }
}

extension Set<StreamsTask> {
    init(_ lists: [some TaskList]) {
        self = []
        for list in lists {
            for partition in list.partitions {
                insert(StreamsTask(subtopology: list.subtopologyID, partition: partition))
            }
        }
    }

    /// Returns the tasks grouped by subtopology and sorted, so that records and responses are
    /// deterministic.
    func lists<List: TaskList>(_: List.Type = List.self) -> [List] {
        UTF8Dictionary(grouping: self, by: \.subtopology).sortedByKey().map {
            List(subtopologyID: $0.key, partitions: $0.value.map(\.partition).sorted())
        }
    }
}
