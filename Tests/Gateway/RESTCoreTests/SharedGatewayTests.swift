import Testing

@testable import RESTCore

@Suite struct SharedGatewayTests {
    @Test func readOnlyRejectsEveryChangeAndUnknownRoutes() {
        func allows(_ request: String) -> Bool {
            let parts = request.split(separator: " ").map(String.init)
            return (try? ReadOnlyRules.check(parts[0], parts[1])) != nil
        }
        #expect(Route.all.allSatisfy { allows("\($0.method) \($0.path)") == ($0.method == "GET") })
        let queries = [
            "POST /subjects/a", "POST /compatibility/subjects/a/versions/latest",
            "POST /console/api/topics/a/search", "HEAD /topics", "POST /contexts/a/subjects/b",
        ]
        let changes = [
            "POST /subjects/a/versions", "DELETE /subjects/a", "PUT /mode", "POST /console/api/new",
            "POST /console/api/topics/search/records", "POST /console/api/connectors/a/plan",
            "POST /contexts/a/subjects/b/versions",
        ]
        #expect((queries + changes).filter(allows) == queries)
    }

    @Test func prefixIsRemovedAtSegmentBoundaries() throws {
        let prefix = try PathPrefix("team/kafka/")
        let targets = ["/team/kafka", "/team/kafka?a", "/team/kafka/v3", "/team/kafkas", "/v3"]
        #expect(targets.map(prefix.removed) == ["/", "/?a", "/v3", nil, nil])
        #expect(try PathPrefix("/").text == "")
        let routes = Route.all.map(\.path).filter { $0 != "/" }
            .map { String($0.dropFirst().prefix { $0 != "/" }) }
        let invalid = routes + ["/console", "/a b", "/a/..", "/\"", "https://a"]
        #expect(invalid.filter { (try? PathPrefix($0)) != nil } == [])
    }
}
