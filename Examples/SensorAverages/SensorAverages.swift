import MartletStreams

struct Reading: Codable, Sendable {
    var celsius: Double
    /// The measurement time, in ms since the epoch. Sensors are sometimes offline.
    var time: Int64
}

struct Average: Codable, Sendable {
    var sum = 0.0
    var count = 0
}

/// Computes the average temperature per sensor and minute. Readings may be up to an hour late.
///
///     sensor-averages localhost:9092
///
/// Reads `readings` (sensor → JSON) and writes `averages`.
@main struct SensorAverages {
    static func main() async { await StreamsApplication.main(application) }

    static func application() throws -> StreamsApplication {
        let readings = Topic("readings", key: .utf8, value: .json(Reading.self)) { $0.value.time }
        let averages = Topic(
            "averages", key: .windowed(.utf8, size: .seconds(60)), value: .double)
        let topology = try Topology("sensor-averages") { flow in
            flow.stream(readings)
                .windows(.tumbling(.seconds(60), grace: .seconds(3600)))
                .aggregate("sums", as: .json(Average.self), emit: .onCommit, initial: Average()) {
                    average, reading in
                    average.sum += reading.celsius
                    average.count += 1
                }
                .mapValues(as: .double) { $0.sum / Double($0.count) }
                .to(averages)
        }
        let bootstrap = CommandLine.arguments.dropFirst().first ?? "localhost:9092"
        return try StreamsApplication(topology, bootstrap: bootstrap)
    }
}
