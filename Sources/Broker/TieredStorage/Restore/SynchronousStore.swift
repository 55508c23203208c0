import RemoteLog

/// A store whose owner runs requests to completion: the command line's, or the simulator's.
package protocol SynchronousStore {
    /// The store's location, for messages.
    var location: String { get }
    /// Calls `start`, and returns the value that it passes to its continuation.
    func run<Value>(_ start: (StoreClient, @escaping StoreClient.Then<Value>) -> Void) throws
        -> Value
}

extension SynchronousStore {
    /// Reads the store's contents. Throws if no cluster has written to it.
    package func survey(ignoresPlans: Bool = false) throws -> StoreSurvey {
        let survey = try run { StoreSurvey.load(from: $0, ignoresPlans: ignoresPlans, then: $1) }
        guard !survey.objects.owners.isEmpty || !survey.topics.isEmpty else {
            let prefixes = try run { $0.listFolders("", then: $1) }
            let shown = prefixes.prefix(10).joined(separator: ", ")
            let others = " It contains \(shown)\(prefixes.count > 10 ? " and more" : "")."
            throw RestoreError(
                "The remote store \(location) has neither a cluster's objects nor segments at "
                    + "its top level.\(prefixes.isEmpty ? "" : others)",
                remedy: "Check its location, including the prefix.")
        }
        return survey
    }
}

extension MemoryStore: SynchronousStore {
    package var location: String { "in memory" }

    package func run<Value>(
        _ start: (StoreClient, @escaping StoreClient.Then<Value>) -> Void
    ) throws -> Value {
        let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
        var result: Result<Value, StoreError>?
        start(scheduler.client()) { result = $0 }
        drain(scheduler)
        guard let result else { preconditionFailure("the work did not call its continuation") }
        return try result.get()
    }
}

/// The reason that a cluster cannot be restored.
package struct RestoreError: Error, CustomStringConvertible {
    /// The cause and the remedy, in sentences.
    package let description: String

    init(_ message: String, remedy: String? = nil) {
        description = remedy.map { "\(message) \($0)" } ?? message
    }
}
