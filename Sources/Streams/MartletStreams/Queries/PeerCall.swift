import AsyncHTTPClient
import ClientCore
import KafkaSecurity
import NIOCore
import StreamsCore

/// A client for another instance. The path names the target; request and response bodies are
/// binary.
struct PeerCall: Sendable {
    let address: BrokerAddress
    let secret: Secret?

    private static let timeout = TimeAmount.seconds(5)
    private static let longestAnswer = 64 << 20

    /// - Parameter staleness: the maximum staleness of the result; `nil` requires the active task.
    func ask(
        _ query: StateQuery, in state: String, of task: TaskID, staleness: Duration?
    ) async throws(QueryError) -> StateAnswer {
        var path = "/states/\(QueryPath.encoded(state))/\(task)"
        if let staleness { path += "?behind=\(staleness / .seconds(1))" }
        let body = try await post(query.bytes, to: path)
        do throws(FormatError) { return try StateAnswer(body) } catch {
            throw .refused(address, reason: error.description)
        }
    }

    /// Returns the task's eight-byte incarnation, followed by a page of its storage that starts at
    /// `key`.
    func checkpointPage(of task: TaskID, from key: [UInt8]) async throws(QueryError) -> [UInt8] {
        try await post(key, to: "/checkpoints/\(task)")
    }

    private func post(_ bytes: [UInt8], to path: String) async throws(QueryError) -> [UInt8] {
        var request = HTTPClientRequest(url: "http://\(address)\(path)")
        request.method = .POST
        if let secret { request.headers.add(name: "Authorization", value: "Bearer \(secret.text)") }
        request.body = .bytes(ByteBuffer(bytes: bytes))
        let status: UInt
        let body: [UInt8]
        do {
            // The shared client connects on demand and does not need to be shut down.
            let answer = try await HTTPClient.shared.execute(request, timeout: Self.timeout)
            status = answer.status.code
            body = Array(try await answer.body.collect(upTo: Self.longestAnswer).readableBytesView)
        } catch { throw .away(address, reason: "\(error)") }
        guard status == 200 else {
            throw .refused(address, reason: String(decoding: body.prefix(1000), as: UTF8.self))
        }
        return body
    }
}
