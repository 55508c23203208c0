import BlockingAdmin
import KafkaTLS
import MartletClient

extension DoctorReport {
    /// Queries a cluster and runs all checks. It blocks the calling thread for seconds.
    ///
    /// - Parameters:
    ///   - connection: the connection options to include in suggested commands.
    ///   - metrics: HTTP addresses that override the brokers' configured listeners.
    ///   - workers: the Connect workers to query.
    ///   - workerTLS: the context for `https` workers; `nil` trusts the system's authorities.
    ///   - interval: the milliseconds between the two samples that show a trend.
    ///   - waiting: called before a second sample is taken.
    /// - Throws: if the cluster does not respond at all.
    package init(
        of cluster: AdminSession, connection: String, metrics: [Int32: BrokerAddress] = [:],
        workers: ConnectWorkers, workerTLS: ClientTLS? = nil, usesTLS: Bool, interval: Int,
        waiting: () -> Void = {}
    ) throws {
        let queries = SnapshotQueries(
            session: TolerantSession(cluster), connection: connection, metrics: metrics,
            workers: workers, workerTLS: workerTLS, usesTLS: usesTLS, interval: interval)
        self.init(try queries.snapshot(waiting))
    }
}
