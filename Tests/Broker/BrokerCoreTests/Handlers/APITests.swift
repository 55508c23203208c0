import KafkaProtocol
import Testing

@testable import BrokerCore

/// Tests the API table that drives dispatch, ApiVersions and forwarding.
@Suite struct APITests {
    private func keys(_ apis: [API]) -> [Int16] { apis.map(\.key.rawValue) }

    /// APIs that earlier releases served must remain available.
    @Test func listenersServeExpectedAPIs() {
        #expect(
            keys(API.served(on: .broker)) == [
                0, 1, 2, 3, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25,
                26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45,
                46, 47, 48, 49, 50, 51, 55, 57, 60, 61, 64, 65, 66, 68, 69, 71, 72, 74, 75, 76,
                77, 78, 79, 80, 81, 83, 84, 85, 86, 87, 88, 89, 90, 91, 92, 93, 94,
            ])
        #expect(
            keys(API.served(on: .controller)) == [
                1, 17, 18, 19, 20, 29, 30, 31, 32, 33, 36, 37, 38, 39, 40, 41, 43, 44, 45, 46, 49,
                50, 51, 52, 53, 54, 55, 56, 57, 58, 59, 60, 62, 63, 64, 67, 70, 73, 80, 81, 82,
                94,
            ])
    }

    @Test func forwardsControllerOnlyAPIs() {
        #expect(
            keys(API.served(on: .broker).filter(\.isForwarded)) == [
                19, 20, 30, 31, 33, 37, 38, 39, 40, 43, 44, 45, 46, 49, 51, 55, 57, 64, 80, 81,
                94,
            ])
    }

    @Test func eachKeyIsDeclaredOnce() {
        let all = keys(API.all)
        #expect(Set(all).count == all.count)
        #expect(API.all.allSatisfy { API.with(key: $0.key.rawValue)?.key == $0.key })
        #expect(API.with(key: -1) == nil && API.with(key: 4) == nil && API.with(key: .max) == nil)
    }

    /// ApiVersions and SASL requests precede authentication, any client may push metrics, and
    /// tokens are authorized by owner.
    @Test func onlyExpectedAPIsNeedNoPermission() {
        let open = API.all.filter { api in
            switch api.access {
            case .open: true
            case .cluster(let operations): operations.isEmpty
            case .named(let permissions): permissions.isEmpty
            }
        }
        let expected: [APIKey] = [
            .apiVersions, .saslHandshake, .saslAuthenticate, .getTelemetrySubscriptions,
            .pushTelemetry, .renewDelegationToken, .expireDelegationToken,
        ]
        #expect(keys(open) == expected.map(\.rawValue))
    }

    /// APIs served only on controller listeners are called by nodes and require `ClusterAction`.
    @Test func interNodeAPIsRequireClusterAction() {
        for api in API.served(on: .controller) where !api.isServed(on: .broker) {
            guard case .cluster(let operations) = api.access else {
                Issue.record("\(api.key.name) requires no cluster permission")
                continue
            }
            #expect(operations == [.clusterAction], "\(api.key.name)")
        }
    }
}
