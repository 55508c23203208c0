import KafkaText

/// The state of a cluster's recovery points, as the broker that takes them holds it in memory.
///
/// It is the result of `StatusQuery.recoveryPoint`.
package struct RecoveryPointStatus: Equatable, Sendable {
    /// Whether the store is known to have a point of this cluster.
    package var hasPoint = false
    /// The time in ms since the last moment that a point covers. Without a point, it is the time
    /// for which the cluster has been waiting for one.
    package var ageMs: Int64 = 0
    /// The time between points in ms; 0 if they are taken only on request.
    package var intervalMs: Int64 = 0
    /// The number of partitions whose uploads the next point is waiting for.
    package var pendingPartitions: Int64 = 0
    /// The size of their segments that are not uploaded.
    package var pendingBytes: Int64 = 0
    /// The reason why the last attempt failed; `nil` if it succeeded.
    package var problem: String?
    /// Whether a point covers all that was acknowledged before the first request with this id.
    package var isBackedUp = false
    /// The number of applications' topics that this point omits; `nil` before `isBackedUp`, and
    /// from a broker of a release before 0.3.0.
    package var omittedCount: Int64?
    /// The first `maxOmitted` of them, each as its name, a colon and the reason.
    package var omitted: [String] = []

    /// The maximum number of omitted topics that a status names. They must fit into a config value.
    package static let maxOmitted = 100

    /// Creates the status of a cluster without a point.
    package init() {}

    /// The status as a JSON object whose members are named like the properties.
    package var json: String {
        let value: JSONValue = [
            "hasPoint": .boolean(hasPoint), "ageMs": .integer(ageMs),
            "intervalMs": .integer(intervalMs), "pendingPartitions": .integer(pendingPartitions),
            "pendingBytes": .integer(pendingBytes), "isBackedUp": .boolean(isBackedUp),
            "problem": problem.map(JSONValue.string) ?? .null,
        ]
        guard let omittedCount, var object = value.object else { return value.description }
        object["omittedCount"] = .integer(omittedCount)
        object["omitted"] = .array(omitted.map(JSONValue.string))
        return JSONValue.object(object).description
    }

    /// The status as an entry of a DescribeConfigs response.
    package var entry: StatusEntry { StatusKey.recoveryPoint.entry(value: json) }

    /// Parses `json`, ignoring unknown members. Returns `nil` if the string is not an object with
    /// `ageMs`. Numbers are clamped to the range from 0 to 2^50.
    package init?(json: String) {
        guard let object = try? JSONValue(parsing: json), object["ageMs"]?.int64 != nil else {
            return nil
        }
        func number(_ name: String) -> Int64 { min(max(0, object[name]?.int64 ?? 0), 1 << 50) }
        ageMs = number("ageMs")
        intervalMs = number("intervalMs")
        pendingPartitions = number("pendingPartitions")
        pendingBytes = number("pendingBytes")
        hasPoint = object["hasPoint"]?.boolean == true
        isBackedUp = object["isBackedUp"]?.boolean == true
        problem = object["problem"]?.string
        guard object["omittedCount"]?.int64 != nil else { return }
        omittedCount = number("omittedCount")
        omitted = (object["omitted"]?.array ?? []).prefix(Self.maxOmitted).compactMap(\.string)
    }
}

/// The progress of a requested backup, and a description of a partition that delays it.
package typealias BackupStatus = (status: RecoveryPointStatus, waitingFor: String?)
