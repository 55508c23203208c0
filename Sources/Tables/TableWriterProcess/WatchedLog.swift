import BlockingAdmin
import MartletClient
import TableWriterCore

/// Runs a writer's queries about its topic, on the connections of the thread that runs it.
final class WatchedLog: TopicLog {
    /// The age in ms up to which the watcher's view confirms that an idle topic is unchanged.
    private static let freshMs: Int64 = 2000

    private let topic: String
    var queries: TopicQueries
    /// Whether the table had everything at the last extent, and nothing has been read since.
    var isIdle = false
    /// The newest view, from the watcher or from an extent.
    private(set) var view: TopicView?
    /// The last extent, and its view.
    private(set) var last: (view: TopicView, extent: TopicExtent)?

    init(topic: String, _ queries: TopicQueries) {
        self.topic = topic
        self.queries = queries
    }

    /// Keeps a view, unless it is older than the current one.
    func update(_ new: TopicView?) {
        if let new, new.askedMs > view?.askedMs ?? .min { view = new }
    }

    func extent() throws -> TopicExtent {
        if isIdle, let view, let last, Clocks.monotonic - view.askedMs < Self.freshMs,
            view.topic.id == last.view.topic.id, view.ends == last.view.ends
        {
            return last.extent
        }
        let current = try queries.view(of: topic)
        // Retention may pass an end before the start is read.
        let ranges = zip(try queries.starts(of: current.topic), current.ends).map {
            $0..<max($0, $1 ?? 0)
        }
        let extent = TopicExtent(topicID: current.topic.id, partitions: ranges)
        view = current
        last = (current, extent)
        return extent
    }

    func endOffset(ofEpoch epoch: Int32, partition: Int32) throws -> Int64? {
        let topic = try (view ?? queries.view(of: topic)).topic
        return try queries.endOffset(ofEpoch: epoch, partition: partition, in: topic)
    }
}
