/// The labels of many samples, encoded once for all metrics that share them.
public struct LabelTable: Sendable {
    /// The concatenated rows, each like `topic="orders",partition="3"`.
    private var bytes: [UInt8] = []
    private var ends: [Int] = []

    public init() {}

    /// The label table of a metric that has one sample without labels.
    public static let one: LabelTable = {
        var table = LabelTable()
        table.add([])
        return table
    }()

    /// The number of rows.
    public var count: Int { ends.count }

    /// Adds a row.
    ///
    /// - Parameter labels: the names, which are written verbatim, and the unescaped values.
    public mutating func add(_ labels: [(name: StaticString, value: String)]) {
        for (index, label) in labels.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            bytes.append(label.name)
            append(label.value)
        }
        ends.append(bytes.count)
    }

    /// Adds a row whose label names are built at run time. The names must contain only valid
    /// characters.
    mutating func add(written labels: [(name: String, value: String)]) {
        for (index, label) in labels.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            bytes.append(contentsOf: label.name.utf8)
            append(label.value)
        }
        ends.append(bytes.count)
    }

    private mutating func append(_ value: String) {
        bytes.append("=\"" as StaticString)
        bytes.appendEscaped(value, quotes: true)
        bytes.append(UInt8(ascii: "\""))
    }

    /// The encoded labels of a row.
    subscript(row: Int) -> ArraySlice<UInt8> { bytes[(row == 0 ? 0 : ends[row - 1])..<ends[row]] }
}

extension [UInt8] {
    mutating func append(_ text: StaticString) {
        text.withUTF8Buffer { unsafe append(contentsOf: $0) }
    }

    /// Appends a string, escaped for label values and help lines.
    mutating func appendEscaped(_ text: String, quotes: Bool) {
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "\\"): append("\\\\" as StaticString)
            case UInt8(ascii: "\n"): append("\\n" as StaticString)
            case UInt8(ascii: "\"") where quotes: append("\\\"" as StaticString)
            default: append(byte)
            }
        }
    }

    /// Appends an integer in decimal.
    mutating func append(number: Int) {
        guard number >= 10 || number < 0 else { return append(UInt8(48 + number)) }
        if number < 0 { append(UInt8(ascii: "-")) }
        var rest = number.magnitude
        let start = count
        while rest > 0 {
            append(UInt8(truncatingIfNeeded: 48 + rest % 10))
            rest /= 10
        }
        self[start...].reverse()
    }

    /// Appends a number in Prometheus's format.
    mutating func append(number: Double) {
        if let whole = Int(exactly: number) { return append(number: whole) }
        if number.isNaN { return append("NaN" as StaticString) }
        if number.isInfinite {
            return append((number < 0 ? "-Inf" : "+Inf") as StaticString)
        }
        append(contentsOf: number.description.utf8)
    }
}
