import ClusterController
import KafkaProtocol
import KafkaWire

/// The log directories that brokers have recently reported as very slow or full. Their replicas
/// replace no withdrawn ones, so a fault of all disks moves nothing. This is soft state of the
/// active controller.
struct ImpairedDirectories {
    /// How long a report is valid, in ms. Brokers repeat it more often.
    static let expiryMs: Int64 = 3000

    private var reports: [Int32: (directories: [KafkaUUID], receivedMs: Int64)] = [:]

    /// Records the broker's directories that the request lists without any replica.
    mutating func record(_ request: AssignReplicasToDirsRequest, _ image: MetadataImage, now: Int64)
    {
        guard let broker = image.brokers[request.brokerID], broker.epoch == request.brokerEpoch
        else { return }
        let listed = broker.logDirs.filter { id in
            request.directories.contains { $0.id == id && $0.topics.isEmpty }
        }
        if !listed.isEmpty { reports[broker.id] = (listed, now) }
    }

    /// Returns whether a valid report lists the directory at `now` (monotonic ms).
    func contains(_ directory: KafkaUUID, of broker: Int32, now: Int64) -> Bool {
        guard let report = reports[broker] else { return false }
        return now - report.receivedMs < Self.expiryMs && report.directories.contains(directory)
    }
}

extension AssignReplicasToDirsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        let now = active.clock().monotonicMs
        active.collectHeartbeats()
        active.impaired.record(self, active.image, now: now)
        let sessions = active.sessions
        let impaired = active.impaired
        let failed = sessions.failedDirectories(of: brokerID)
        let suspects = active.suspects.brokers
        return active.decide { controller, _ in
            controller.assignReplicasToDirs(self, failed: failed) { broker, directory in
                !sessions.isInherited(broker) && !sessions.isOverdue(broker, now: now)
                    && !suspects.contains(broker)
                    && !impaired.contains(directory, of: broker, now: now)
            }
        }
    }
}
