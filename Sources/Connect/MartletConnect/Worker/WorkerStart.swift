import ConnectWorker
import Foundation
import HTTPListening
import Logging
import MartletClient
import NIOSSL
import ProcessSignals

/// What workers begin with, whether they share connectors or not.
enum WorkerStart {
    /// Opens the listeners of the REST API.
    ///
    /// - Throws: `RunFailure` for a port or a certificate that cannot be had.
    static func listen(
        _ addresses: [RESTAddress], _ settings: WorkerSettings, _ responder: APIResponder,
        _ log: Logger
    ) throws(RunFailure) -> RESTListeners {
        var context: (@Sendable () -> NIOSSLContext)?
        if addresses.contains(where: \.isEncrypted) {
            let tls = try tls(settings)
            context = { tls.context(log) }
        }
        var listeners = RESTListeners()
        for address in addresses {
            let place = address.listening(at: address.port)
            do {
                let listener = try HTTPListener(
                    host: place.host, port: place.port, tls: address.isEncrypted ? context : nil,
                    responder, logger: log
                ) { log.warning("\($0) failed: \($1)") }
                listeners.add(listener, address)
            } catch {
                listeners.close()
                throw RunFailure(
                    "the REST API cannot listen on \(place.name): \(error.reason). Set another "
                        + "port in listeners")
            }
        }
        return listeners
    }

    /// The certificates of the REST API.
    ///
    /// - Throws: `RunFailure` for those that cannot be had.
    static func tls(_ settings: WorkerSettings) throws(RunFailure) -> ListenerTLS {
        let security = settings.restSecurity
        do throws(ListenerTLSFailure) { return try ListenerTLS { security[$0] } } catch {
            throw RunFailure("listeners of the REST API: \(error)")
        }
    }

    static func clusterID(
        _ admin: Admin, _ settings: WorkerSettings, _ log: Logger
    ) async throws(RunFailure) -> String {
        let servers = settings.properties["bootstrap.servers"] ?? ""
        let reminder = Task {
            try await Task.sleep(for: .seconds(3))
            log.warning("no answer yet from bootstrap.servers=\(servers), trying on")
        }
        defer { reminder.cancel() }
        do throws(ClientError) { return try await admin.describeCluster().clusterID } catch {
            await admin.close()
            throw RunFailure("no answer from bootstrap.servers=\(servers): \(error)")
        }
    }

    /// Returns when SIGTERM or SIGINT comes, or something in `ends`. A second signal ends the
    /// process at once.
    static func untilStopped(
        _ ends: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation),
        _ ready: () -> Void
    ) async {
        // Until here a signal has its usual effect: there is little to put in order.
        let watch = TerminationWatch { ends.continuation.yield() }
        defer { watch.cancel() }
        ready()
        for await _ in ends.stream { break }
    }
}

/// The open listeners of a REST API.
struct RESTListeners {
    private var listeners: [HTTPListener] = []
    /// With the ports that they got.
    private(set) var addresses: [RESTAddress] = []

    mutating func add(_ listener: HTTPListener, _ address: RESTAddress) {
        listeners.append(listener)
        addresses.append(
            RESTAddress(
                isEncrypted: address.isEncrypted, host: address.host, port: listener.port))
    }

    /// As people type them.
    var urls: [String] { addresses.map { $0.listening(at: $0.port).url } }

    func close() { for listener in listeners { try? listener.close() } }
}
