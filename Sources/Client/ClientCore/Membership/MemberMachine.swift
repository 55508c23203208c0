/// A client state machine that only takes part in one group, such as a Connect worker's or a
/// Streams application's membership. An extension implements the connection handling that
/// `ClientMachine` requires.
package protocol MemberMachine: ClientMachine {
    var network: Network<GroupCall> { get set }
    /// The outputs that the owner has not taken yet.
    var outputs: [Output] { get set }
    var nextWake: ClientInstant? { get set }
}

extension MemberMachine {
    package var telemetry: ClientTelemetry {
        get { network.telemetry }
        _modify { yield &network.telemetry }
    }

    package mutating func handle(_ event: ConnectionEvent, now: ClientInstant) {
        network.handle(event, now: now)
    }

    package mutating func takeEffects() -> [ConnectionEffect] { network.takeEffects() }

    package mutating func takeOutputs() -> [Output] {
        defer { outputs = [] }
        return outputs
    }

    package mutating func takeStatistics(now: ClientInstant, timestamp: Int64) -> ClientStatistics {
        network.takeStatistics()
    }

    package mutating func metrics(now: ClientInstant) -> [ClientMetric] { network.metrics(now) }

    package mutating func shutDown(now: ClientInstant) {
        network.close(now: now)
        _ = network.takeCompletions()
        nextWake = nil
    }
}
