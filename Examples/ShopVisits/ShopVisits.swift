import MartletStreams

/// Tracks the pages that a shop's visitors view, in order. A visit ends after 30 minutes without a
/// click and is emitted once, as a path of pages.
///
///     shop-visits localhost:9092
///
/// Reads `clicks` (visitor → page) and writes `visits`.
@main struct ShopVisits {
    static func main() async { await StreamsApplication.main(application) }

    static func application() throws -> StreamsApplication {
        let clicks = Topic("clicks", key: .utf8, value: .utf8)
        let visits = Topic("visits", key: .session(.utf8), value: .utf8)
        let topology = try Topology("shop-visits") { flow in
            flow.stream(clicks)
                .windows(.sessions(gap: .seconds(1800), grace: .seconds(60)))
                .reduce("paths", emit: .onClose) { "\($0) > \($1)" }
                .to(visits)
        }
        let bootstrap = CommandLine.arguments.dropFirst().first ?? "localhost:9092"
        return try StreamsApplication(topology, bootstrap: bootstrap) {
            // Let the last visit of the day end even if no further click arrives.
            $0.idleTime = .seconds(60)
        }
    }
}
