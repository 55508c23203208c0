import BlockingAdmin
import KafkaProtocol
import KafkaText
import MartletClient
import NIOCore
import NIOPosix

/// Finds out which brokers reach an active controller.
struct ControllerQueries {
    let session: TolerantSession

    /// Sends a request to every reachable broker, which forwards it to the active controller. If
    /// none gets a response, probes the controllers' addresses.
    func probe(_ snapshot: inout ClusterSnapshot) {
        let brokers = snapshot.brokers
        let indices = brokers.indices.filter { brokers[$0].reachability == .reachable }
        // Query all brokers at once, because without a controller every request times out.
        let results = session.each(indices, limit: .max) { index, admin in
            await Self.reachesController(brokers[index].id, admin)
        }
        for (index, result) in zip(indices, results) {
            snapshot.brokers[index].reachesController = result
        }
        guard snapshot.isQuorumLost, let broker = snapshot.reachableBrokers.first else { return }
        session.recordGap(.quorum, "", reason: "no controller is active", isExpected: false)
        snapshot.unreachableControllers = Self.unreachable(
            broker.controllers.map(\.address).filter { broker.isVisible($0) })
    }

    /// Returns `nil` if the outcome proves nothing, as when the request is denied.
    private static func reachesController(_ broker: Int32, _ admin: Admin) async -> Bool? {
        // The response is empty, whereas that of DescribeQuorum would list all brokers.
        let request = ListPartitionReassignmentsRequest(timeoutMs: 10_000, topics: [])
        do throws(ClientError) {
            let response = try await admin.send(request, to: .broker(BrokerID(broker))).response
            if response.errorCode == 0 { return true }
            return response.errorCode == KafkaError.requestTimedOut.rawValue ? false : nil
        } catch {
            if case .timedOut = error { return false }
            return nil
        }
    }

    /// Returns the addresses that do not accept a TCP connection within 5 s.
    static func unreachable(_ addresses: [String]) -> [String] {
        let attempts = addresses.compactMap { text in
            (try? BrokerAddress.list(text).first).map { address in
                let channel = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                    .connectTimeout(.seconds(5))
                    .connect(host: address.host, port: Int(address.port))
                return (text, channel.flatMap { $0.close() })
            }
        }
        return attempts.filter { (try? $0.1.wait()) == nil }.map(\.0)
    }
}

extension ClusterSnapshot.Broker {
    /// Returns whether a `host:port` in the broker's configs means the same on this machine. A
    /// loopback address does only if the broker runs here.
    func isVisible(_ text: String) -> Bool {
        guard let other = try? BrokerAddress.list(text).first,
            let own = try? BrokerAddress.list(address).first
        else { return false }
        return !HostPort(host: other.host, port: Int(other.port)).isLoopback
            || HostNames.isLocal(own.host)
    }
}
