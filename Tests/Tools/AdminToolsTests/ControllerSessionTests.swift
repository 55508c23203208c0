import Foundation
import KafkaProtocol
import KafkaWire
import MartletClient
import Synchronization
import Testing
import ToolSupport
import ToolTestSupport

@testable import AdminTools

/// `--bootstrap-controller` (KIP-919).
@Suite struct ControllerSessionTests {
    /// Controllers 1 and 2 behind two ports, of which 2 is active.
    private func quorum(_ asked: Asked) throws -> [FakeBroker] {
        let ports = Mutex<[Int32: UInt16]>([:])
        let nodes = try [Int32(1), 2].map { id in
            try FakeBroker { request in
                asked.requests.withLock { $0.append((id, request.key)) }
                switch request.key {
                case .apiVersions:
                    return try request.respond(
                        FakeBroker.versions(
                            APIKey.allCases.filter { $0.listeners.contains(.controller) }))
                case .describeCluster:
                    let type = try request.decoded(DescribeClusterRequest.self).endpointType
                    let known = ports.withLock { $0 }
                    return try request.respond(
                        DescribeClusterResponse(
                            errorCode: type == 2 ? 0 : KafkaError.mismatchedEndpointType.rawValue,
                            endpointType: 2, clusterID: "c", controllerID: 2,
                            brokers: known.map {
                                .init(brokerID: $0, host: "127.0.0.1", port: Int32($1))
                            }))
                case .unregisterBroker:
                    let code: KafkaError = id == 2 ? .none : .notController
                    return try request.respond(
                        UnregisterBrokerResponse(errorCode: code.rawValue))
                default: return nil
                }
            }
        }
        ports.withLock { $0 = [1: nodes[0].port, 2: nodes[1].port] }
        return nodes
    }

    private final class Asked: Sendable {
        let requests = Mutex<[(node: Int32, key: APIKey)]>([])
    }

    @Test(arguments: [0, 1]) func sendsRequestsToActiveController(_ first: Int) throws {
        let asked = Asked()
        let nodes = try quorum(asked)
        defer { for node in nodes { node.stop() } }
        let console = Console(captures: true)
        let code = tools.run(
            [
                "martlet", "cluster", "unregister", "--id", "9", "--bootstrap-controller",
                nodes[first].address,
            ], console)
        #expect(code == 0 && console.capturedErrors.isEmpty)
        let told = asked.requests.withLock { $0.filter { $0.key == .unregisterBroker } }
        #expect(told.map(\.node) == [2])
    }

    @Test func rejectsBrokerAsBootstrapController() throws {
        let broker = try FakeBroker.cluster([]) { request in
            guard request.key == .describeCluster else { return nil }
            return try request.respond(
                DescribeClusterResponse(
                    errorCode: KafkaError.unsupportedEndpointType.rawValue,
                    errorMessage: "Only brokers are known here."))
        }
        defer { broker.stop() }
        let cluster = try AdminSession(
            servers: broker.address, areControllers: true, [:], id: "test")
        defer { cluster.close() }
        for target in [AdminTarget.controller, .broker(BrokerID(1))] {
            let error = #expect(throws: ClientError.self) {
                try cluster.call {
                    try await $0.send(UnregisterBrokerRequest(brokerID: 9), to: target)
                }
            }
            #expect(
                error
                    == .broker(.unsupportedEndpointType, message: "Only brokers are known here."))
        }
    }
}
