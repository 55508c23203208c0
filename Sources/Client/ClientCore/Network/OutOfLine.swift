/// Stores a large value that rarely changes on the heap. Every struct that contains it would
/// otherwise need code to copy each of its fields, which is slow to compile and to run.
@propertyWrapper
public struct OutOfLine<Value: Sendable>: Sendable {
    private final class Box: Sendable {
        let value: Value
        init(_ value: Value) { self.value = value }
    }

    private var box: Box

    public init(wrappedValue: Value) { box = Box(wrappedValue) }

    /// The value. Setting it does not affect copies.
    public var wrappedValue: Value {
        get { box.value }
        set { box = Box(newValue) }
    }
}

extension OutOfLine: Equatable where Value: Equatable {
    public static func == (a: Self, b: Self) -> Bool { a.wrappedValue == b.wrappedValue }
}
