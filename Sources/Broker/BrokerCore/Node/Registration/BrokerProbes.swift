import ClusterController
import KafkaConnection
import KafkaProtocol
import KafkaWire

/// How the active controller distinguishes a dead broker from a broken connection. Once a process
/// has exited, connecting to its port fails with "connection refused", and the broker is fenced
/// within a few round trips. A broker that is merely unreachable has `martlet.fast.failover.ms` to
/// reconnect.
extension NodeController {
    /// The backoff, in ms, between liveness probes of a broker whose heartbeat connection broke.
    static var probePauseMs: Int64 { 25 }

    /// Probes the brokers whose connections broke. Returns `false` if no probe is due.
    func probeSuspects(now: Int64) -> Bool {
        guard let active else { return false }
        let due = active.timers.takeProbes(now)
        for (broker, epoch) in due { probe(broker, epoch, by: active) }
        return !due.isEmpty
    }

    private func probe(_ broker: Int32, _ epoch: Int64, by active: ActiveController) {
        let listener = ReplicationSettings(controller, brokerEpoch: epoch).listener
        guard let registration = active.image.brokers[broker], registration.epoch == epoch,
            let endpoint = registration.endpoint(of: listener)
        else { return }
        sendRequest(
            BrokerID(broker), at: PeerEndpoint(host: endpoint.host, port: endpoint.port),
            lane: .probe, ApiVersionsRequest.ofMartlet, timeoutMs: active.timers.fastFailoverMs
        ) { [unowned self] outcome in
            guard self.active === active, case .failed(let failure) = outcome else { return }
            switch failure {
            case .refused:
                active.brokerDied(broker, epoch: epoch)
            // The probe was inconclusive, so repeat it: an exiting broker may be about to close its
            // listener too.
            case .closed, .unreachable:
                active.timers.probeAgain(
                    broker, epoch: epoch, at: clock().monotonicMs + Self.probePauseMs)
            case .timedOut, .unsupportedVersion, .malformed: break
            }
        }
    }
}
