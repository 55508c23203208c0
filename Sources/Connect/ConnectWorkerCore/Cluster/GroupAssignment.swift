/// A worker's assignment in its group.
package struct GroupAssignment: Sendable, Equatable {
    package var number: UInt64
    package var share: WorkSet
    /// The generation, or -1 if the worker is not a member.
    package var generation: Int32
    package var leaderURL: String
    /// The config topic offset to reach before starting any of the assigned work.
    package var configOffset: Int64
    /// Nil unless this worker is the leader.
    package var leadership: WorkerGroup.Leadership?
    /// Milliseconds until a lost worker's work is reassigned, or 0 if there is none.
    package var delayMs: Int32

    package init(
        number: UInt64, share: WorkSet, generation: Int32 = 1, leaderURL: String = "",
        configOffset: Int64 = -1, leadership: WorkerGroup.Leadership? = nil, delayMs: Int32 = 0
    ) {
        self.number = number
        self.share = share
        self.generation = generation
        self.leaderURL = leaderURL
        self.configOffset = configOffset
        self.leadership = leadership
        self.delayMs = delayMs
    }
}
