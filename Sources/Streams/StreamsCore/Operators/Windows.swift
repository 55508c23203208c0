import KafkaWire

/// Defines how records are grouped by event time.
///
/// A record that arrives after the grace period is excluded from the windows that have closed.
public struct Windows: Sendable {
    @usableFromInline enum Kind: Sendable, Equatable {
        case hopping(size: Int64, advance: Int64)
        case sliding(difference: Int64)
        case sessions(gap: Int64)
    }

    @usableFromInline let kind: Kind
    /// The grace period in milliseconds.
    @usableFromInline let grace: Int64

    @inlinable init(kind: Kind, grace: Int64) {
        self.kind = kind
        self.grace = grace
    }

    /// Fixed-size windows that do not overlap.
    @inlinable public static func tumbling(_ size: Duration, grace: Duration = .zero) -> Windows {
        hopping(size, every: size, grace: grace)
    }

    /// Fixed-size windows that start at intervals of `advance`.
    @inlinable public static func hopping(
        _ size: Duration, every advance: Duration, grace: Duration = .zero
    ) -> Windows {
        Windows(
            kind: .hopping(size: size.milliseconds, advance: advance.milliseconds),
            grace: grace.milliseconds)
    }

    /// For each record, one window reaching `difference` back and one reaching `difference`
    /// forward.
    @inlinable public static func sliding(_ difference: Duration, grace: Duration = .zero)
        -> Windows
    {
        Windows(kind: .sliding(difference: difference.milliseconds), grace: grace.milliseconds)
    }

    /// Session windows: a key's records that are separated by at most `gap`. With a gap of 0, only
    /// records with equal timestamps share a session.
    @inlinable public static func sessions(gap: Duration, grace: Duration = .zero) -> Windows {
        Windows(kind: .sessions(gap: gap.milliseconds), grace: grace.milliseconds)
    }

    /// The validation error for the durations; `nil` if they are valid.
    @inlinable var problem: String? {
        switch kind {
        case .hopping(let size, _) where size < 1:
            "a window's size is \(size) ms, but must be at least 1 ms"
        case .hopping(let size, let advance) where advance < 1 || advance > size:
            "a hopping window's advance (every:) is \(advance) ms, but must be between 1 ms and "
                + "its size of \(size) ms"
        case .sliding(let difference) where difference < 1:
            "a sliding window's time difference is \(difference) ms, but must be at least 1 ms; "
                + "to group records with equal timestamps, use .sessions(gap: .zero)"
        case .sessions(let gap) where gap < 0:
            "a session window's gap is \(gap) ms, but must not be negative"
        default:
            grace < 0 ? "a window's grace period is \(grace) ms, but must not be negative" : nil
        }
    }

    /// How long window state is retained, in ms of event time.
    @inlinable var retention: Int64 {
        switch kind {
        case .hopping(let size, _): size.saturatingSum(grace)
        case .sliding(let difference): difference.saturatingProduct(2).saturatingSum(grace)
        case .sessions(let gap): gap.saturatingSum(grace)
        }
    }
}

/// Specifies when a table emits its results.
public enum Emission: Sendable {
    /// Emits every change immediately.
    case everyUpdate
    /// Emits the latest value of each changed key at every commit.
    case onCommit
    /// Emits the final value once the window's end and grace period have passed. Windowed tables
    /// only.
    case onClose
}
