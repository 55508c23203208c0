import KafkaText
public import KafkaWire

/// The progress of removing the state of deleted topics from one shard, in slices.
public struct TopicRemoval: Sendable {
    /// A deleted topic.
    public typealias Topic = (name: String, id: KafkaUUID)

    private var topics: ArraySlice<Topic>
    /// The groups that remain for the first topic; `nil` until they are looked up.
    private var groups: ArraySlice<UTF8Key>?

    /// Creates a removal that has not started.
    public init(_ topics: [Topic]) { self.topics = topics[...] }

    /// Whether the shard has no state of the topics left.
    public var isFinished: Bool { topics.isEmpty }

    /// Deletes committed offsets of the topics, and removes them from share groups.
    public mutating func advance(in machine: GroupMachine, _ budget: inout WorkBudget) {
        while !budget.isSpent, let (name, id) = topics.first {
            if groups == nil {
                let readers = machine.offsets.groups(in: name).union(machine.shareGroupsByTopic[id])
                groups = readers.sorted()[...]
                budget.spend(1 + machine.offsets.pending.count)
            }
            var records: [GroupRecord] = []
            while !budget.isSpent, let group = groups?.popFirst()?.string {
                let tombstones = machine.offsets.tombstones(of: group, inDeletedTopic: name, id)
                records += tombstones
                budget.spend(WorkBudget.operation + tombstones.count)
                if let share = machine.shareGroup(group) {
                    machine.removeTopics(from: share) { $0 == id }
                }
            }
            machine.writeInBatches(records)
            guard groups?.isEmpty == true else { return }
            groups = nil
            topics.removeFirst()
        }
    }

    /// Deletes share state of the topics.
    public mutating func advance(in machine: ShareMachine, _ budget: inout WorkBudget) {
        while !budget.isSpent, let id = topics.first?.id {
            budget.spend()
            if machine.deleteState(ofTopic: id, &budget) { topics.removeFirst() }
        }
    }
}

extension GroupMachine {
    /// Returns the topics that have committed or pending offsets but no longer exist, sorted by id.
    /// It omits a name that also has offsets without an id, which may belong to a later topic.
    package func deletedTopicsWithOffsets() -> [TopicRemoval.Topic] {
        var names: [KafkaUUID: String] = [:]
        var ambiguous: UTF8Set = []
        for commits in [offsets.committed] + offsets.pending.values {
            commits.forEachValue { name, commit in
                names[commit.topicID] = name
                if commit.topicID == .zero { ambiguous.insert(name) }
            }
        }
        let metadata = environment.metadata
        return names.filter { !ambiguous.contains($1) && metadata.topicName(of: $0) == nil }
            .sorted { $0.key < $1.key }.map { (name: $0.value, id: $0.key) }
    }
}
