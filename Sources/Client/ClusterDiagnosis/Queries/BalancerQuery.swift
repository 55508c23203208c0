import BlockingAdmin
import MartletClient
import NodeStatus

/// Queries the balancer's status, unless the brokers' configs show that it is off.
struct BalancerQuery {
    let session: TolerantSession

    /// The status is missing for a moment after the mode or the balancer's broker has changed.
    private static let attempts = 10
    private static let retryMilliseconds = 300
    private static let subject = "the balancer"

    /// Returns `nil` if the cluster has no balancer, or no broker's configs are readable.
    func overview(_ brokers: [ClusterSnapshot.Broker]) -> BalancerOverview? {
        let readable = brokers.filter { !$0.settings.isEmpty }
        guard var overview = readable.first.flatMap({ BalancerOverview(configs: $0.settings) })
        else { return nil }
        guard !overview.isOff else { return overview }
        let ids = readable.map { BrokerID($0.id) }
        for attempt in 1...Self.attempts where !overview.isCurrent {
            if attempt > 1 { Clocks.pause(milliseconds: Self.retryMilliseconds) }
            do {
                overview.status = try session.cluster.call { try await $0.balancerStatus(of: ids) }
            } catch {
                session.recordGap(.settings, Self.subject, error)
                return overview
            }
        }
        if overview.isSilent {
            session.recordGap(.settings, Self.subject, reason: overview.silence, isExpected: false)
        }
        return overview
    }
}
