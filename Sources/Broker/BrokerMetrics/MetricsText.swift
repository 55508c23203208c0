/// Renders metrics as text in chunks. Each chunk takes a fraction of a millisecond however many
/// metrics there are, and the sender need not buffer the whole output.
public struct MetricsText: Sendable, Sequence, IteratorProtocol {
    private let families: [MetricFamily]
    private let format: MetricsFormat
    private let scheme: NamingScheme
    /// The index of the next metric to render, and of its next sample.
    private var family = 0
    private var row = 0
    private var isEnded = false

    /// A chunk ends once it reaches this many bytes.
    public static let pieceBytes = 65_536

    /// Creates a renderer for `families`, in their order.
    public init(_ families: [MetricFamily], _ format: MetricsFormat, _ scheme: NamingScheme) {
        self.families = families
        self.format = format
        self.scheme = scheme
    }

    /// Returns the next chunk, or `nil` after the last one.
    public mutating func next() -> [UInt8]? {
        guard !isEnded else { return nil }
        var piece: [UInt8] = []
        piece.reserveCapacity(Self.pieceBytes + 4096)
        while family < families.count {
            write(families[family], to: &piece)
            if piece.count >= Self.pieceBytes { return piece }
        }
        isEnded = true
        if format == .openMetrics { piece.append("# EOF\n" as StaticString) }
        return piece
    }

    /// Writes a family's rows from `row` until the chunk is full. The header is never written
    /// without a row.
    private mutating func write(_ family: MetricFamily, to piece: inout [UInt8]) {
        let name = Array(family.name.text(scheme).utf8)
        if row == 0, family.labels.count > 0 { writeHead(of: family, name, to: &piece) }
        while row < family.labels.count {
            let labels = family.labels[row]
            switch family.values {
            case .whole(let values):
                Self.begin(name, labels, &piece)
                piece.append(number: values[row])
                piece.append(UInt8(ascii: "\n"))
            case .real(let values):
                Self.begin(name, labels, &piece)
                piece.append(number: values[row])
                piece.append(UInt8(ascii: "\n"))
            case .summaries(let values): Self.write(values[row], name, labels, &piece)
            }
            row += 1
            if piece.count >= Self.pieceBytes { break }
        }
        guard row >= family.labels.count else { return }
        self.family += 1
        row = 0
    }

    /// Writes the metric's HELP and TYPE lines.
    ///
    /// In OpenMetrics, a counter's samples end in `_total`, which is not part of the family name. A
    /// counter without that suffix gets the type `unknown`.
    private func writeHead(of family: MetricFamily, _ name: [UInt8], to piece: inout [UInt8]) {
        var name = name[...]
        var kind: StaticString
        switch family.kind {
        case .gauge: kind = "gauge"
        case .summary: kind = "summary"
        case .counter: kind = "counter"
        }
        if format == .openMetrics, family.kind == .counter {
            let ending = Array("_total".utf8)
            if name.suffix(ending.count).elementsEqual(ending) {
                name = name.dropLast(ending.count)
            } else {
                kind = "unknown"
            }
        }
        piece.append("# HELP " as StaticString)
        piece.append(contentsOf: name)
        piece.append(UInt8(ascii: " "))
        piece.appendEscaped(family.help, quotes: format == .openMetrics)
        piece.append("\n# TYPE " as StaticString)
        piece.append(contentsOf: name)
        piece.append(UInt8(ascii: " "))
        piece.append(kind)
        piece.append(UInt8(ascii: "\n"))
    }

    /// Writes a sample's name and labels, but not its value.
    private static func begin(
        _ name: [UInt8], _ labels: ArraySlice<UInt8>, _ piece: inout [UInt8]
    ) {
        piece.append(contentsOf: name)
        if !labels.isEmpty {
            piece.append(UInt8(ascii: "{"))
            piece.append(contentsOf: labels)
            piece.append(UInt8(ascii: "}"))
        }
        piece.append(UInt8(ascii: " "))
    }

    private static func write(
        _ summary: MetricFamily.Summary, _ name: [UInt8], _ labels: ArraySlice<UInt8>,
        _ piece: inout [UInt8]
    ) {
        for (quantile, value) in zip(MetricFamily.Summary.quantileTexts, summary.recent) {
            piece.append(contentsOf: name)
            piece.append(UInt8(ascii: "{"))
            piece.append(contentsOf: labels)
            if !labels.isEmpty { piece.append(UInt8(ascii: ",")) }
            piece.append("quantile=\"" as StaticString)
            piece.append(quantile)
            piece.append("\"} " as StaticString)
            piece.append(number: value)
            piece.append(UInt8(ascii: "\n"))
        }
        begin(name + Array("_count".utf8), labels, &piece)
        piece.append(number: summary.count)
        piece.append(UInt8(ascii: "\n"))
        begin(name + Array("_sum".utf8), labels, &piece)
        piece.append(number: summary.sum)
        piece.append(UInt8(ascii: "\n"))
    }
}
