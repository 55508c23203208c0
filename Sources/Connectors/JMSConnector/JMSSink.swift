import Foundation
import MartletConnect

/// Writes to a queue or a topic.
actor JMSSink<Server: ServerKeys>: SinkConnector {
    typealias Settings = JMSSettings<Server, SinkKeys>

    static var className: String { Server.sinkClass }

    private let server: JMSServer
    private let destination: JMSDestination
    private let access: AccessHistory
    private var messages: MessageWriter
    private var writer: (any JMSWriter)?

    static func check(_ settings: Settings) -> [(key: String, error: String)] { settings.check() }

    init(_ settings: Settings, _ task: TaskContext) throws {
        server = try settings.jmsServer()
        destination = settings.work.to.destination
        access = task.access
        messages = try MessageWriter(settings.work)
    }

    func write(_ records: [SinkRecord]) async throws {
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        var ready: [(index: Int, message: OutgoingMessage)] = []
        var rejected: [Int: String] = [:]
        for (index, record) in records.enumerated() {
            do throws(DataError) {
                ready.append((index, try messages.message(record, now: now)))
            } catch {
                rejected[index] = error.description
            }
        }
        if !ready.isEmpty {
            for (place, reason) in try await send(ready.map(\.message)) {
                rejected[ready[place].index] = reason
            }
        }
        if !rejected.isEmpty { throw RejectedRecords(rejected) }
    }

    private func send(_ messages: [OutgoingMessage]) async throws -> [Int: String] {
        do {
            let rejected = try await openWriter().write(messages)
            access.confirm()
            return rejected
        } catch {
            writer.take()?.abandon()
            throw access.resolve(error)
        }
    }

    private func openWriter() async throws -> any JMSWriter {
        if let writer, writer.isOpen { return writer }
        writer?.abandon()
        let fresh = try await server.write(to: destination)
        writer = fresh
        return fresh
    }

    func stop() async {
        let last = writer
        writer = nil
        await last?.close()
    }
}
