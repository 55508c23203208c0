/// The state of a `CopiedPartition`, whose comment describes the invariants.
enum CopyState: Equatable {
    /// The work for which a partition needs the source's leader.
    enum Work: Equatable {
        /// The log is not known to be a prefix of the source's.
        case comparison
        case fetch
    }

    /// The cause of a transition.
    enum Event: Equatable {
        /// The local leader epoch or the topic's revision has changed. The work is `nil` if the
        /// topic is aligning, and this partition has nothing to remove.
        case restarted(Work?)
        /// New metadata names the source's leader.
        case routed(SourceCluster.Leader)
        /// The source's leader is no longer trusted.
        case suspended
        /// The source's log may not continue the local one: it has rejected a fetch, or could have
        /// been replaced unnoticed.
        case diverged
        case comparisonStarted
        /// The comparison has found a prefix of the source's log.
        case matched(isAligning: Bool)
        /// The comparison has found records that must be removed, or a log that must be moved.
        case cutStarted
        /// The comparison has failed or the cut has ended, so the logs must be compared again.
        case unsettled
        /// The partition needs an operator.
        case stopped
    }

    /// It waits for metadata that names the source's leader.
    case routing(Work)
    /// It can do the work at that leader. A fetch may be in flight.
    case ready(Work, SourceCluster.Leader)
    /// The bounds of the source's log are being requested. Here and below, the leader is only kept
    /// for later work, and is `nil` if it has been withdrawn.
    case comparing(SourceCluster.Leader?)
    /// A cut of the log is being reported to the controller, or performed.
    case cutting(SourceCluster.Leader?)
    /// It has done its part of the phase `aligning`, and waits for the topic's next revision.
    case aligned(SourceCluster.Leader?)
    /// It waits for an operator's command or for another local leader epoch.
    case stopped(during: Work)

    /// The source's leader, if it is known.
    var source: SourceCluster.Leader? {
        switch self {
        case .routing, .stopped: nil
        case .ready(_, let source): source
        case .comparing(let source), .cutting(let source), .aligned(let source): source
        }
    }

    /// The work that is due, running or interrupted; `nil` if it is aligned.
    var work: Work? {
        switch self {
        case .routing(let work), .ready(let work, _), .stopped(let work): work
        case .comparing, .cutting: .comparison
        case .aligned: nil
        }
    }

    /// Returns the state after `event`, or `nil` if that cannot occur in this state.
    func after(_ event: Event) -> CopyState? {
        switch (self, event) {
        case (_, .restarted(let work?)): Self.waiting(for: work, at: source)
        case (_, .restarted(nil)): .aligned(source)
        case (_, .routed(let leader)): with(source: leader)
        case (_, .suspended): with(source: nil)
        case (.ready(.fetch, _), .diverged): .routing(.comparison)
        case (.ready(.fetch, _), .stopped): .stopped(during: .fetch)
        case (.ready(.comparison, let source), .comparisonStarted): .comparing(source)
        case (.comparing(let source), .matched(let isAligning)):
            isAligning ? .aligned(source) : Self.waiting(for: .fetch, at: source)
        case (.comparing(let source), .cutStarted): .cutting(source)
        case (.comparing(let source), .unsettled), (.cutting(let source), .unsettled):
            Self.waiting(for: .comparison, at: source)
        case (.comparing, .stopped), (.cutting, .stopped): .stopped(during: .comparison)
        default: nil
        }
    }

    private static func waiting(for work: Work, at source: SourceCluster.Leader?) -> CopyState {
        source.map { .ready(work, $0) } ?? .routing(work)
    }

    private func with(source: SourceCluster.Leader?) -> CopyState {
        switch self {
        case .routing(let work), .ready(let work, _): Self.waiting(for: work, at: source)
        case .comparing: .comparing(source)
        case .cutting: .cutting(source)
        case .aligned: .aligned(source)
        case .stopped: self
        }
    }
}
