public import KafkaProtocol

/// The result that a coordinator, the controller or a background job delivers to an event loop.
public enum WaitResult: Sendable {
    /// The response to a client's request, or one part of it.
    case response(any KafkaMessage)
    /// The value for a `Callback`.
    case value(CallbackValue)
}

/// A value on its way to an event loop. Only a `Callback` can create or read it.
public struct CallbackValue: Sendable {
    fileprivate let box: any Sendable
}

/// The address of a closure that waits on an event loop for a `Value`. The closure stays on its
/// loop, while the address may be passed to any thread.
public struct Callback<Value: Sendable>: Sendable {
    /// Keeps the cast exact, also if `Value` is an optional.
    private struct Box: Sendable { let value: Value }

    /// The ticket under which the result must be delivered.
    public let ticket: Caller

    /// - Parameter ticket: must not be used for anything else.
    public init(_ ticket: Caller) { self.ticket = ticket }

    /// Returns the result that passes `value` to the closure.
    public func result(_ value: Value) -> WaitResult {
        .value(CallbackValue(box: Box(value: value)))
    }

    /// Returns the value that was passed to `result`.
    public func value(in delivered: CallbackValue) -> Value {
        guard let box = delivered.box as? Box else {
            preconditionFailure("a result was delivered under the ticket of another callback")
        }
        return box.value
    }
}
