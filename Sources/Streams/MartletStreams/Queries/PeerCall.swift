import ClientCore
import KafkaSASL
import KafkaText
import MartletHTTPClient
import NIOCore
import StreamsCore

/// A client for another instance. The path names the target; request and response bodies are
/// binary.
struct PeerCall: Sendable {
    let address: BrokerAddress
    let secret: Secret?

    private static let timeout = TimeAmount.seconds(5)
    private static let maxResponseBytes = 64 << 20

    /// - Parameter staleness: the maximum staleness of the result; `nil` requires the active task.
    func ask(
        _ query: StateQuery, in state: String, of task: TaskID, staleness: Duration?
    ) async throws(QueryError) -> StateQueryResult {
        var path = "/states/\(PercentEncoding.encode(state))/\(task)"
        if let staleness { path += "?behind=\(staleness / .seconds(1))" }
        let body = try await post(query.bytes, to: path)
        do throws(FormatError) { return try StateQueryResult(body) } catch {
            throw .refused(address, reason: error.description)
        }
    }

    /// Fetches the page of a task's on-disk state that starts at `key`. It is prefixed by an
    /// eight-byte ID that changes whenever the other instance reopens the task.
    func checkpointPage(of task: TaskID, from key: [UInt8]) async throws(QueryError) -> [UInt8] {
        try await post(key, to: "/checkpoints/\(task)")
    }

    private func post(_ bytes: [UInt8], to path: String) async throws(QueryError) -> [UInt8] {
        let reply: HTTPReply
        do throws(HTTPFailure) {
            var call = try HTTPCall(
                "POST", url: "http://\(address)\(path)",
                headers: secret.map { [("Authorization", "Bearer \($0.text)")] } ?? [], body: bytes)
            call.timeout = Self.timeout
            call.maxResponseBytes = Self.maxResponseBytes
            call.keepsAlive = true
            reply = try await call.send()
        } catch { throw .away(address, reason: error.description) }
        guard reply.status == 200 else { throw .refused(address, reason: reply.text) }
        return reply.body
    }
}
