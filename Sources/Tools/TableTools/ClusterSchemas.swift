import KafkaRecords
import KafkaText
import Logging
import MartletClient
import MartletRegistry
import RegistryService
import RowConversion
import SchemaLanguages
import Synchronization
import TableWriterCore
import TableWriterProcess
import ToolSupport

/// The cluster's own schema registry, read from its topic, so that tables need no gateway. It reads
/// only when a table needs a schema, and never creates the topic.
package final class ClusterSchemas: SchemaSource {
    private struct Copy {
        var state = RegistryState()
        var cursor: TopicCursor?
        /// `state` has every schema that was registered before this monotonic time in ms.
        var completeMs = Int64.min
    }

    private static let topic = RegistrySettings.defaultTopic
    /// The time limit in ms for reading the topic. The next lookup continues after it.
    private static let timeoutMs = 10_000
    private static let maxBatchBytes = 64 << 20

    private let queries: TopicQueries
    private let log: Logger
    private let copy = Mutex(Copy())

    /// Connects only when a schema is needed.
    package init(_ network: NetworkSettings, log: Logger) throws(ClientError) {
        queries = try TopicQueries(network, log: log)
        self.log = log
    }

    package func schema(_ id: SchemaID, of use: SchemaUse, sinceMs: Int64) throws
        -> SchemaLookupResult
    {
        let state = try copy.withLock { copy in
            do {
                if copy.completeMs <= sinceMs { try catchUp(&copy) }
            } catch { throw Failure("cannot read the schemas in \(Self.topic): \(error.cause)") }
            return copy.state
        }
        do throws(RegistryError) {
            let handle =
                switch id {
                case .number(let number): try state.handle(id: Int(number), subject: use.subject)
                case .guid: try state.handle(guid: id.description)
                }
            guard use.accepts(id, subjects: state.subjects(of: handle)) else {
                return .unrelated
            }
            return .found(try state.parse(handle, budget: SchemaBudget()))
        } catch {
            return .invalid(
                error.code == 40403
                    ? "the cluster's schema registry has no schema with ID \(id); for another "
                        + "registry, set martlet.table.schema.registry.url"
                    : "schema \(id) is unusable: \(error.message)")
        }
    }

    private func catchUp(_ copy: inout Copy) throws {
        let startMs = Clocks.monotonic
        let deadline = Deadline(milliseconds: Self.timeoutMs)
        let view: TopicView
        do { view = try queries.view(of: Self.topic) } catch let error as ClientError {
            guard error.kafkaError == .unknownTopicOrPartition, try queries.isMissing(Self.topic)
            else { throw error }
            copy = Copy(completeMs: startMs)
            return
        }
        var cursor = try copy.cursor ?? start(view)
        if !cursor.isWithin(view) {
            cursor = try start(view)
            copy = Copy()
        }
        while true {
            defer { copy.cursor = cursor }
            let outcome = try cursor.fetch(view, with: queries) { record, _, _ in
                let replayed = RegistryRecord(
                    key: record.key ?? [], value: record.value, timestamp: record.timestamp)
                do throws(DataError) { try copy.state.replay(replayed) } catch {
                    log.error("Skipping offset \(record.offset) of \(Self.topic): \(error)")
                }
                return true
            }
            if outcome == .atEnd {
                copy.completeMs = startMs
                return
            }
            if outcome == .diverged {
                cursor = try start(view)
                copy = Copy()
            }
            if deadline.hasPassed { throw ClientError.timedOut("loading the topic") }
        }
    }

    /// Returns a cursor at the start of partition 0, which has all schemas.
    private func start(_ view: TopicView) throws -> TopicCursor {
        let starts = try queries.starts(of: view.topic).prefix(1)
        return TopicCursor(
            topicID: view.topic.id, positions: starts.map { .init(offset: $0, leaderEpoch: -1) },
            maxBatchBytes: Self.maxBatchBytes)
    }
}
