import BrokerCore
import Foundation
import KafkaProtocol
import KafkaSecurity
import KafkaText
import NIOConcurrencyHelpers

/// Appends a line of JSON to a file for each authorization decision (`martlet.audit.log`).
///
/// The I/O threads write the queued lines in batches. The file is reopened for each batch, so a log
/// rotation tool only has to rename it.
final class AuditLog: @unchecked Sendable {
    // Sendable: `waiting` and the other mutable state are guarded by `lock`.
    private let lock = NIOLock()
    private var waiting: [AuditEvent] = []
    private var droppedCount = 0
    private var isWriting = false
    private var hasFailed = false
    private let path: String
    private let pool: IOThreads
    private let log: EventLog
    /// The maximum number of audit events that wait to be written. Further events are dropped, and
    /// their count is written to the audit log.
    private static let maxQueuedEntries = 100_000

    /// - Throws: `NodeError` if the file is not writable.
    init(_ path: String, _ pool: IOThreads, _ log: EventLog) throws(NodeError) {
        self.path = path
        self.pool = pool
        self.log = log
        do {
            try append(Data())
        } catch {
            throw NodeError(
                "cannot write to the audit log \(path) (martlet.audit.log): \(reason(error))")
        }
    }

    /// Queues an authorization decision for the audit log. May be called from any thread.
    func note(_ event: AuditEvent) {
        let isFirst = lock.withLock {
            if waiting.count >= Self.maxQueuedEntries {
                droppedCount += 1
            } else {
                waiting.append(event)
            }
            defer { isWriting = true }
            return !isWriting
        }
        if isFirst { pool.submit { [self] _ in write() } }
    }

    private func write() {
        while true {
            let (events, missing) = lock.withLock {
                defer {
                    waiting = []
                    droppedCount = 0
                }
                isWriting = !waiting.isEmpty
                return (waiting, droppedCount)
            }
            guard !events.isEmpty else { return }
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
            var lines = Data()
            do {
                for event in events {
                    lines += try encoder.encode(AuditLine(event))
                    lines.append(UInt8(ascii: "\n"))
                }
                if missing > 0 { lines += Data("{\"missing\":\(missing)}\n".utf8) }
                try append(lines)
                hasFailed = false
            } catch {
                if !hasFailed { report(error) }
                hasFailed = true
            }
        }
    }

    private func report(_ error: any Error) {
        log.report(.connection(.auditNotWritten(path: path, reason: reason(error))))
    }

    private func append(_ lines: Data) throws {
        if !FileManager.default.fileExists(atPath: path) {
            // The audit log is sensitive, so only its owner may read it.
            let isCreated = FileManager.default.createFile(
                atPath: path, contents: nil, attributes: [.posixPermissions: 0o600])
            if !isCreated { throw CocoaError(.fileWriteNoPermission) }
        }
        let file = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
        defer { try? file.close() }
        try file.seekToEnd()
        try file.write(contentsOf: lines)
    }
}

private func reason(_ error: any Error) -> String { error.localizedDescription }

/// The JSON form of an authorization decision.
private struct AuditLine: Encodable {
    let time: String
    let principal: String
    let host: String
    let listener: String
    let client: String?
    let request: String
    let operation: String
    let resource: String
    let name: String
    let allowed: Bool

    init(_ event: AuditEvent) {
        time = ISOInstant(milliseconds: event.now).text(.milliseconds)
        principal = event.requester.principal.description
        host = event.requester.host
        listener = event.listener
        client = event.clientID
        request = event.api.name
        operation = event.operation.name
        resource = event.resource.name
        name = event.name
        allowed = event.isAllowed
    }
}
