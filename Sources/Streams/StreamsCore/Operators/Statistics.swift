/// A number that `sum`, `min`, `max` and `mean` can aggregate.
public protocol StreamNumber: Comparable, Sendable {
    /// The format of the results.
    static var streamFormat: Format<Self> { get }
    /// The nearest `Double`.
    var doubleValue: Double { get }

    /// Returns the sum of two numbers. Throws if it is not representable.
    static func checkedSum(_ a: Self, _ b: Self) throws -> Self
}

/// A sum exceeds the range of its type.
@usableFromInline struct SumOverflow: Error, CustomStringConvertible {
    @usableFromInline let description: String

    @usableFromInline init<Number>(_ a: Number, _ b: Number) {
        description = "the sum of \(a) and \(b) overflows \(Number.self): sum a wider type"
    }
}

extension StreamNumber where Self: FixedWidthInteger {
    @inlinable public var doubleValue: Double { Double(self) }

    @inlinable public static func checkedSum(_ a: Self, _ b: Self) throws -> Self {
        let (sum, overflows) = a.addingReportingOverflow(b)
        if overflows { throw SumOverflow(a, b) }
        return sum
    }
}

extension Int32: StreamNumber {
    @inlinable public static var streamFormat: Format<Int32> { .int32 }
}

extension Int64: StreamNumber {
    @inlinable public static var streamFormat: Format<Int64> { .int64 }
}

extension Int: StreamNumber {
    /// The same bytes as `Format.int64`.
    @inlinable public static var streamFormat: Format<Int> { .bigEndian }
}

extension Double: StreamNumber {
    @inlinable public static var streamFormat: Format<Double> { .double }
    @inlinable public var doubleValue: Double { self }
    @inlinable public static func checkedSum(_ a: Double, _ b: Double) -> Double { a + b }
}

/// The stored state of `mean`.
public struct Mean: Sendable, Equatable {
    public let sum: Double
    public let count: Int64

    @inlinable init(sum: Double, count: Int64) {
        self.sum = sum
        self.count = count
    }

    /// The arithmetic mean.
    @inlinable public var value: Double { sum / Double(count) }
}

extension Format where Value == Mean {
    /// The sum as `.double`, then the count as `.int64`.
    public static var mean: Format {
        Format(
            write: { mean, bytes in
                bytes.append(bigEndian: mean.sum.bitPattern)
                bytes.append(bigEndian: mean.count)
            },
            read: { bytes in
                guard bytes.count == 16 else {
                    throw FormatError("expected a mean of 16 bytes, got \(bytes.count) bytes")
                }
                return Mean(
                    sum: Double(bitPattern: bytes.integer(at: 0)), count: bytes.integer(at: 8))
            })
    }
}

extension Aggregation {
    /// Returns an aggregation that maps each value to a result, and combines the results.
    @inlinable static func combining(
        _ single: @escaping @Sendable (Value) throws -> Result,
        _ combine: @escaping @Sendable (Result, Result) throws -> Result
    ) -> Aggregation {
        Aggregation(
            add: { _, value, result in
                guard let new = try value.map(single) else { return result }
                guard let result else { return new }
                return try combine(result, new)
            }, merge: combine)
    }

    @inlinable static func mean<Number: StreamNumber>(
        of number: @escaping @Sendable (Value) throws -> Number
    ) -> Aggregation where Result == Mean {
        combining(
            { Mean(sum: try number($0).doubleValue, count: 1) },
            { Mean(sum: $0.sum + $1.sum, count: $0.count + $1.count) })
    }
}

extension Stream where Key: Hashable {
    /// Sums a number over the records of each key. An overflow fails the record.
    @inlinable public func sum<Number: StreamNumber>(
        _ name: String, emit: Emission = .everyUpdate,
        of number: @escaping @Sendable (Value) throws -> Number
    ) -> Table<Key, Number> {
        aggregate(
            name, as: Number.streamFormat, emit: emit,
            .combining(number) { try Number.checkedSum($0, $1) })
    }

    /// Keeps the smallest number among the records of each key.
    @inlinable public func min<Number: StreamNumber>(
        _ name: String, emit: Emission = .everyUpdate,
        of number: @escaping @Sendable (Value) throws -> Number
    ) -> Table<Key, Number> {
        aggregate(
            name, as: Number.streamFormat, emit: emit, .combining(number) { Swift.min($0, $1) })
    }

    /// Keeps the largest number among the records of each key.
    @inlinable public func max<Number: StreamNumber>(
        _ name: String, emit: Emission = .everyUpdate,
        of number: @escaping @Sendable (Value) throws -> Number
    ) -> Table<Key, Number> {
        aggregate(
            name, as: Number.streamFormat, emit: emit, .combining(number) { Swift.max($0, $1) })
    }

    /// Averages a number over the records of each key. The store holds a `Mean`.
    @inlinable public func mean<Number: StreamNumber>(
        _ name: String, emit: Emission = .everyUpdate,
        of number: @escaping @Sendable (Value) throws -> Number
    ) -> Table<Key, Double> {
        aggregate(name, as: Format<Mean>.mean, emit: emit, .mean(of: number))
            .mapValues(as: .double) { (mean: Mean) in mean.value }
    }
}

extension WindowedStream {
    /// Sums a number over the records of each key and window. An overflow fails the record.
    @inlinable public func sum<Number: StreamNumber>(
        _ name: String, emit: Emission = .everyUpdate,
        of number: @escaping @Sendable (Value) throws -> Number
    ) -> Table<Windowed<Key>, Number> {
        aggregate(
            name, Number.streamFormat, emit, .combining(number) { try Number.checkedSum($0, $1) })
    }

    /// Keeps the smallest number among the records of each key and window.
    @inlinable public func min<Number: StreamNumber>(
        _ name: String, emit: Emission = .everyUpdate,
        of number: @escaping @Sendable (Value) throws -> Number
    ) -> Table<Windowed<Key>, Number> {
        aggregate(name, Number.streamFormat, emit, .combining(number) { Swift.min($0, $1) })
    }

    /// Keeps the largest number among the records of each key and window.
    @inlinable public func max<Number: StreamNumber>(
        _ name: String, emit: Emission = .everyUpdate,
        of number: @escaping @Sendable (Value) throws -> Number
    ) -> Table<Windowed<Key>, Number> {
        aggregate(name, Number.streamFormat, emit, .combining(number) { Swift.max($0, $1) })
    }

    /// Averages a number over the records of each key and window. The store holds a `Mean`.
    @inlinable public func mean<Number: StreamNumber>(
        _ name: String, emit: Emission = .everyUpdate,
        of number: @escaping @Sendable (Value) throws -> Number
    ) -> Table<Windowed<Key>, Double> {
        aggregate(name, Format<Mean>.mean, emit, .mean(of: number))
            .mapValues(as: .double) { (mean: Mean) in mean.value }
    }
}
