import BlockingAdmin
import ConsoleCore
import Hummingbird
import KafkaText
import MartletClient

/// Routes for the charts, the health and findings of `martlet doctor`, tables, and links.
extension ConsoleAPI {
    func addOverviewRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "history") { try await history($0) }
        api.json(.get, "findings") {
            shown(try await doctor.report(isFresh: $0.query["fresh"] == "true"))
        }
        api.json(.get, "health") { _ in await doctor.health() }
        api.json(.get, "tables") { _ in
            shown([
                "tables": .array(try await admin.tables().map { $0.json(withPartitions: false) })
            ])
        }
        api.json(.get, "links") { _ in
            shown(["links": .array(try await admin.links().map(\.consoleJSON))])
        }
    }

    /// Returns the history of the cluster, or of the `topic` or `group` in the query. It covers
    /// only the topics and groups that the user may describe now.
    private func history(_ call: ConsoleCall) async throws -> JSONValue {
        await sampler.view()
        let topic = call.query["topic"]
        let group = call.query["group"]
        let topics = Set(
            try await snapshots.current().topics
                .filter { topic == nil ? !$0.isInternal : $0.name == topic }.map(\.name))
        let listings =
            if let group {
                try await GroupView.listing(of: group, admin).map { [$0] } ?? []
            } else {
                try await admin.listGroups()
            }
        let groups = UTF8Set(listings.map(\.id))
        let points = await sampler.history.points(
            topics: { topics.contains($0) }, groups: { groups.contains($0) })
        func column(_ value: (TrafficHistory.Point) -> Double?) -> JSONValue {
            .array(points.map { value($0).map { .double(($0 * 100).rounded() / 100) } ?? .null })
        }
        let pause = await sampler.pause
        return [
            "times": .array(points.map { .integer($0.time) }), "records": column(\.records),
            "bytes": column(\.bytes), "consumed": column(\.consumed),
            "lag": .array(points.map { .integer($0.lag) }),
            "interval": .integer(Int64(pause / .milliseconds(1))), "groups": .integer(groups.count),
        ]
    }
}
