import ConnectCore

/// The value of `exactly.once.source.support`, which controls exactly-once delivery for a group's
/// sources (KIP-618).
public enum ExactlyOnceSources: String, Sendable, CaseIterable {
    case disabled
    /// The leader can be fenced, but sources behave as with `disabled`. All workers of a group must
    /// reach this stage before any is `enabled`.
    case preparing
    /// Each source task writes its records and offsets in transactions.
    case enabled

    static let key = "exactly.once.source.support"

    /// Returns the exactly-once errors in a source's config, by key.
    ///
    /// - Parameters:
    ///   - delivers: whether the connector supports exactly-once delivery with this config, or nil
    ///     if unknown.
    public func errors(
        in config: [String: String], delivers: Bool?
    ) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        if config["exactly.once.support"]?.lowercased() == "required" {
            let key = "exactly.once.support"
            if self != .enabled {
                errors.append(
                    (
                        key,
                        "This worker does not have exactly-once source support enabled: set "
                            + "\(Self.key)=enabled in the config of every worker"
                    ))
            }
            switch delivers {
            case true?: break
            case false?:
                errors.append(
                    (
                        key,
                        "The connector does not support exactly-once delivery with this "
                            + "configuration"
                    ))
            case nil:
                errors.append(
                    (
                        key,
                        "The connector does not declare whether it supports exactly-once delivery. "
                            + "If its documentation says that it does, set "
                            + "exactly.once.support=requested"
                    ))
            }
        }
        if self == .enabled, config["transaction.boundary"]?.lowercased() == "connector" {
            errors.append(
                (
                    "transaction.boundary",
                    "The connector does not define its own transaction boundaries; use poll or "
                        + "interval"
                ))
        }
        return errors
    }
}

extension WorkerSettings {
    public var exactlyOnceSources: ExactlyOnceSources { values[Mode.exactlyOnceKey] }
}

extension TaskID {
    /// Returns the transactional id of the task's producer. It is stable, so a restarted task
    /// fences its predecessor.
    public func transactionalID(group: String) -> String { "\(group)-\(self)" }
}
