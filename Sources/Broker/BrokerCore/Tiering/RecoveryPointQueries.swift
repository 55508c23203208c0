import KafkaProtocol
import NodeStatus
import RemoteLog
import TieredStorage

/// The requests that concern recovery points.
extension StatusRequest {
    private typealias Entries = Swift.Result<[PointProgress.Entry], StoreError>

    /// The entry for `StatusKey.recoveryPoint`, if this broker takes the points.
    var recoveryPointEntries: [StatusEntry] {
        guard var status = loop.view.tieringMetrics?.recoveryPoint(atMs: context.now.monotonicMs)
        else { return [] }
        // A problem can name any topic, as DescribeLogDirs does.
        if status.problem != nil, !permits(.describe) {
            status.problem = "the reason is in the broker's log"
        }
        return [status.entry]
    }

    /// Passes a step or a backup request to the tiering thread, whose result is the response.
    /// Returns an error for invalid arguments.
    func startPointWork() -> Result? {
        guard let work = key == .pointStep ? pointStep : backup else {
            return failure(.invalidRequest)
        }
        let ticket = loop.suspend(context)
        loop.onTiering(until: context.now.deadline(afterMs: PointStep.timeoutMs), work) {
            outcome, now in
            let result =
                switch outcome {
                case .success(let entries)?: success(entries)
                case .failure(let error)?: failure(.operationNotAttempted, error.description)
                case nil: failure(.requestTimedOut)
                }
            complete(ticket, with: result, now: now)
        }
        return nil
    }

    private var pointStep: NodeTiering.Call<Entries>? {
        guard let step = PointStep(key.keys(arguments)) else { return nil }
        return { tiering, done in
            tiering.points.perform(step) { done($0.map(\.entries)) }
        }
    }

    private var backup: NodeTiering.Call<Entries>? {
        guard arguments.count == 1, let id = arguments.first,
            id.utf8.count <= RecoveryPoints.maxRequestIDBytes
        else { return nil }
        return { tiering, done in
            let status = tiering.points.request(id)
            let waiting: [StatusEntry] =
                tiering.points.waitingFor.map { [("waitingFor", $0)] } ?? []
            done(status.map { Self.configs(($0.map { [$0.entry] } ?? []) + waiting) })
        }
    }
}
