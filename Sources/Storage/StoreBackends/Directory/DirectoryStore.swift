import Foundation
import RemoteLog

/// A remote store in a directory, which runs each request on one of its own threads.
final class DirectoryStore: RemoteStore {
    /// The maximum time for which `close` waits for the requests in flight.
    private static let closeSeconds = 3.0

    let location: String
    private let objects: ObjectFiles
    // Separate threads, so that reads and small writes never wait for the copies of segments.
    private let uploads = WorkerThreads(name: "store-upload", maxThreads: 16)
    private let others = WorkerThreads(name: "store", maxThreads: 16)

    init(_ objects: ObjectFiles, location: String) {
        self.objects = objects
        self.location = location
    }

    func perform(_ request: StoreRequest, completion: @escaping @Sendable (StoreOutcome) -> Void) {
        var threads = others
        if case .put(_, let parts) = request, parts.hasFile { threads = uploads }
        threads.submit { [objects] in completion(objects.perform(request)) }
    }

    func close() {
        objects.close()
        let deadline = Date(timeIntervalSinceNow: Self.closeSeconds)
        for threads in [uploads, others] { threads.stop(waitingUntil: deadline) }
    }
}
