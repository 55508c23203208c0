import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaText
import MartletHTTPClient

/// Forwards requests that only another worker can handle. The leader decides what runs, and only
/// the worker that owns a connector or task can restart it.
extension WorkerCluster {
    private enum Destination {
        case local
        /// Another worker, with its URL if known.
        case leader(String?), owner(String?)
    }

    /// How long a request waits for a leader. Kafka's workers use the same timeout.
    private static let timeout = Duration.seconds(90)

    private func place(of route: APIRoute) -> Destination {
        worker.updateCluster { cluster, core in
            let leader = Destination.leader(cluster.leaderURL)
            switch route {
            case .create, .setConfig, .patchConfig, .delete, .setTasks, .fence, .setOffsets,
                .deleteOffsets, .setTarget(_, .stopped), .restart(_, true, _), .restart(_, _, true):
                return cluster.isLeader ? .local : leader
            case .restart(let name, false, false):
                if core.config(of: name) == nil || core.owns(name) { return .local }
                return cluster.isLeader ? .owner(cluster.owner(of: name)) : leader
            case .restartTask(let id):
                if core.config(of: id.connector) == nil || core.owns(id) { return .local }
                return cluster.isLeader ? .owner(cluster.owner(of: id)) : leader
            default: return .local
            }
        }
    }

    /// Returns the URL to forward a request to, or nil to handle it locally. Waits while the worker
    /// joins its group.
    ///
    /// - Parameter hops: how many more times the request may be forwarded.
    /// - Throws: 409 if no worker can handle the request now.
    func target(of route: APIRoute, hops: Int) async throws(APIError) -> String? {
        var place = Destination.local
        await assignments.wait(Self.timeout) {
            place = self.place(of: route)
            if case .leader(nil) = place { return false }
            return true
        }
        switch place {
        case .local: return nil
        case .leader(nil), .owner(nil):
            throw APIError(
                409,
                "Cannot complete request momentarily due to no known leader URL, likely because a "
                    + "rebalance was underway.")
        case .leader(let url?), .owner(let url?):
            guard hops == 0 else { return url }
            throw APIError(
                409,
                "Cannot complete request because of a conflicting operation (e.g. worker rebalance)"
            )
        }
    }

    /// Forwards a request to another worker, as Kafka's workers do.
    func forward(
        _ method: String, _ path: String, _ query: [(name: String, value: String)],
        _ body: [UInt8], credentials: [(String, String)], to url: String, hops: Int
    ) async throws -> ConnectAPI.Reply {
        let passed = query.filter { $0.name != "forward" } + [("forward", "\(hops > 1)")]
        let text = passed.map { "\(PercentEncoding.encode($0.0))=\(PercentEncoding.encode($0.1))" }
            .joined(separator: "&")
        let base = url.hasSuffix("/") ? String(url.dropLast()) : url
        let reply: HTTPReply
        do {
            reply = try await WorkerRequest(
                method: method, url: "\(base)\(path)?\(text)", body: body, credentials: credentials
            ).send(tls)
        } catch { throw APIError(500, "IO Error trying to forward REST request: \(error)") }
        guard reply.status != 401 else {
            throw APIError(
                401,
                "The worker at \(base) rejected the forwarded credentials; configure the same "
                    + "users on all workers"
            )
        }
        return ConnectAPI.Reply(
            status: reply.status, body: reply.body.isEmpty ? nil : PlainJSON.value(reply.body),
            location: reply.header("Location")?.percentDecoded)
    }

    /// Verifies that a worker of this group signed the request (KIP-507).
    ///
    /// - Throws: 400, 403 or 503, like Kafka's workers.
    func checkSignature(_ signature: String?, _ algorithm: String?, _ body: [UInt8])
        throws(APIError)
    {
        guard worker.environment.settings.signsRequests else { return }
        guard let signature, let algorithm else {
            throw APIError(400, "Internal request missing required signature")
        }
        guard algorithm == WorkerRequest.algorithm, let given = Base64.decode(signature) else {
            throw APIError(
                400,
                "This worker does not support the '\(algorithm)' key signing algorithm used by "
                    + "other workers; it supports only \(WorkerRequest.algorithm)"
            )
        }
        guard let key = worker.updateCluster({ cluster, _ in cluster.sessionKey }) else {
            throw APIError(
                503,
                "This worker is still starting up and has not been able to read a session key from "
                    + "the config topic yet")
        }
        // Compare the HMACs of the expected and the given signature, so that the comparison's
        // timing does not leak the expected one.
        guard key.sign(key.sign(body)) == key.sign(given) else {
            throw APIError(403, "Internal request contained invalid signature.")
        }
    }
}
