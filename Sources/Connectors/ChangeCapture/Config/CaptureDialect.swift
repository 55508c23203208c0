import ConnectCore

/// The properties in which Debezium's connectors for different databases differ.
package struct CaptureDialect: Sendable {
    /// The first part of a table's qualified name. Raw values are the prefixes of the filter keys.
    package enum Namespace: String, Sendable { case schema, database }

    /// The connector's name in the `source` field and in headers, such as `postgresql`.
    package let name: String
    package let namespace: Namespace
    /// The schema of the `source` field. See `SourceBlock`.
    package let source: ConnectSchema
    /// The values of `snapshot.mode`.
    package let snapshotModes: [String]
    /// The defaults that differ from those in `CaptureKeys.all`, by key.
    package let defaults: [String: String]
    /// Whether `skipped.operations` applies only to log events, and not also to the delete and
    /// create records of an update that changes the key.
    package let skipsLogEvents: Bool
    /// Whether the connector polls a `SignalTopic`. If not, that signal channel is rejected.
    package let readsSignalTopic: Bool
    /// Whether the connector takes the snapshots that need no watermarks in the signal table:
    /// blocking ones, and incremental ones with `read.only`.
    package let hasReadOnlySnapshots: Bool

    package init(
        name: String, namespace: Namespace, source: ConnectSchema, snapshotModes: [String],
        defaults: [String: String] = [:], skipsLogEvents: Bool = false,
        readsSignalTopic: Bool = false, hasReadOnlySnapshots: Bool = false
    ) {
        self.name = name
        self.namespace = namespace
        self.source = source
        self.snapshotModes = snapshotModes
        self.defaults = defaults
        self.skipsLogEvents = skipsLogEvents
        self.readsSignalTopic = readsSignalTopic
        self.hasReadOnlySnapshots = hasReadOnlySnapshots
    }
}
