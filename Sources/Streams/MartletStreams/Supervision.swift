import ClientCore
import Logging
import StreamsCore

/// Keeps an application's workers running, and its topic patterns up to date.
extension StreamsApplication {
    /// Runs a worker, and replaces it after a transient failure or a change of the matching topics.
    func work(_ number: Int, _ processID: String) async throws {
        var nextReport = ContinuousClock.now
        var rejections = 0
        while control.wants(worker: number) {
            let worker = try StreamsWorker(self, processID: processID, number: number)
            var waiting: String?
            do {
                try await worker.run()
                rejections = 0
                continue
            } catch is ClientError where worker.watch.isInterrupted {
                return
            } catch ClientError.broker(.groupIDNotFound, let message) {
                waiting =
                    "the members of the group \(topology.name) use another protocol, such as the "
                    + "classic one of Kafka Streams; waiting until they have left or their "
                    + "sessions have expired (\(message ?? "not a streams group"))"
            } catch let error as ClientError where error.isTopologyConflict && followsPatterns {
                try await adoptTopics(after: error, &rejections)
                waiting =
                    "the group \(topology.name) runs a topology with other topics or stores; "
                    + "waiting until its members have left or found the same matching topics"
            } catch let error as ClientError where error.isTransient {
                log.warning("restarting worker \(number) after an error: \(error)")
            } catch let error as FormatPending {
                // A format had to wait for a schema inside a processor or a store, where the record
                // cannot be retried. Restart from the committed offsets.
                log.notice("restarting worker \(number) after an error: \(error)")
            }
            if let waiting, nextReport <= .now {
                log.warning("\(waiting)")
                nextReport = .now + WorkerWatch.repeatInterval
            }
            await control.sleep(for: settings.network.reconnectBackoffMax)
        }
    }

    private var followsPatterns: Bool { !startup.declared.topicPatterns.isEmpty }

    /// Restarts the workers whenever other topics match the patterns, until the application stops.
    func followPatterns() async {
        guard followsPatterns else { return }
        while true {
            await control.sleep(for: settings.patternRefreshInterval)
            guard !control.isStopping else { return }
            do { try await resolvePatterns() } catch {
                log.warning("cannot update the topics that match the patterns: \(error)")
            }
        }
    }

    private func resolvePatterns() async throws {
        let new = try await startup.resolveAgain(keepsGroupTopics: control.keepsGroupTopics)
        guard new.parts != topology.parts else { return }
        log.info("subscribing to \(new.parts.flatMap(\.sources))")
        topology = new
        control.restartWorkers()
    }

    /// Handles the coordinator's rejection of the matching topics. Martlet accepts them once all
    /// members have left. Apache Kafka never does, so the application keeps the group's topics.
    ///
    /// - Parameter rejections: counts consecutive rejections by an empty group. A single one may
    ///   have preceded the departure of the last member.
    private func adoptTopics(after conflict: ClientError, _ rejections: inout Int) async throws {
        do {
            rejections = try await startup.isGroupEmpty() ? rejections + 1 : 0
            if rejections == 3 {
                log.warning(
                    """
                    the cluster cannot change the topics of the group \(topology.name), so topics \
                    that were created later are not read; delete the group to read them
                    """)
                control.keepsGroupTopics = true
            }
            try await resolvePatterns()
        } catch {
            log.warning("cannot update the topics that match the patterns: \(error)")
        }
        if rejections > 3 { throw conflict }
    }
}

extension ClientError {
    /// Whether the coordinator rejected a topology that differs from the group's.
    fileprivate var isTopologyConflict: Bool {
        guard case .broker(.invalidRequest, let message?) = self else { return false }
        return message.contains("runs a topology with different")
    }

    /// Whether restarting the worker, with a new producer and group member, may clear the error.
    fileprivate var isTransient: Bool {
        switch self {
        case .fenced, .transactionAborted, .logTruncated: return true
        case .broker(let error, _):
            switch error {
            case .unknownMemberID, .staleMemberEpoch, .fencedMemberEpoch, .illegalGeneration,
                .invalidProducerEpoch, .invalidTxnState, .producerFenced, .unknownProducerID:
                return true
            default: return isRetriable
            }
        default: return isRetriable
        }
    }
}
