import BrokerMetrics
import MartletHTTPClient
import NIOCore

/// Periodically exports the node's metrics to an OpenTelemetry collector (`martlet.otlp.endpoint`).
final class OTLPExporter: Sendable {
    private let task: RepeatedTask

    /// - Parameters:
    ///   - endpoint: the collector's URL, such as `http://host:4318/v1/metrics`.
    ///   - pool: the threads that collect the metrics.
    ///   - bodies: returns the request bodies with the current metrics.
    init(
        to endpoint: HTTPEndpoint, every interval: TimeAmount, on eventLoop: any EventLoop,
        pool: IOThreads, log: EventLog, bodies: @escaping @Sendable () -> OTLPMetrics
    ) {
        // Whether the last export failed, so that an outage is logged once. Accessed only on
        // `eventLoop`.
        let isFailing = NIOLoopBoundBox.makeBoxSendingValue(false, eventLoop: eventLoop)
        task = eventLoop.scheduleRepeatedAsyncTask(initialDelay: interval, delay: interval) { _ in
            pool.runIfActive(eventLoop: eventLoop) { Array(bodies()) }.flatMap { bodies in
                Self.send(bodies[...], to: endpoint, on: eventLoop)
            }.map {
                if isFailing.value { log.report(.http(.collectorReached("\(endpoint)"))) }
                isFailing.value = false
            }.flatMapErrorThrowing { error in
                if !isFailing.value {
                    log.report(.http(.collectorNotReached("\(endpoint)", reason: "\(error)")))
                }
                isFailing.value = true
            }
        }
    }

    func stop() { task.cancel() }

    private static func send(
        _ bodies: ArraySlice<[UInt8]>, to endpoint: HTTPEndpoint, on eventLoop: any EventLoop
    ) -> EventLoopFuture<Void> {
        guard let first = bodies.first else { return eventLoop.makeSucceededVoidFuture() }
        let call = HTTPCall(
            "POST", endpoint, headers: [("Content-Type", "application/x-protobuf")], body: first)
        return call.send(on: eventLoop).flatMapThrowing { try $0.successfulBody() }.flatMap { _ in
            send(bodies.dropFirst(), to: endpoint, on: eventLoop)
        }
    }
}
