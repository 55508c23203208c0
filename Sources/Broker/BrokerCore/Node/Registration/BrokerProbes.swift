import ClusterController
import KafkaConnection
import KafkaProtocol
import KafkaWire

/// How the active controller distinguishes a dead broker from a broken connection. Once a process
/// has exited, connecting to its port fails with "connection refused", and the broker is fenced
/// within a few round trips. A broker that is merely unreachable has `martlet.fast.failover.ms` to
/// reconnect.
extension NodeController {
    /// Probes a broker whose process may have died. Returns `false` if no probe is due.
    func probeSuspects(now: Int64) -> Bool {
        guard let active, let (broker, epoch) = active.suspects.takeProbe(now: now) else {
            return false
        }
        let listener = ReplicationSettings(controller, brokerEpoch: epoch).listener
        guard let registration = active.image.brokers[broker], registration.epoch == epoch,
            let endpoint = registration.endpoint(of: listener)
        else { return true }
        sendRequest(
            BrokerID(broker), at: PeerEndpoint(host: endpoint.host, port: endpoint.port),
            lane: .probe, ApiVersionsRequest.ofMartlet, timeoutMs: active.suspects.graceMs
        ) { [unowned self] outcome in
            guard self.active === active else { return }
            active.suspects.probed(broker, epoch: epoch, outcome, now: clock().monotonicMs)
        }
        return true
    }
}
