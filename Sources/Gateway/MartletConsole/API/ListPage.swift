import ConsoleCore
import KafkaText

/// The requested page of a long list. The server filters, sorts and paginates, so the browser holds
/// only the rows that it displays.
struct ListPage: Sendable {
    /// The maximum number of rows in a response.
    static let maxCount = 500

    /// The search string in lower case; empty matches all rows.
    let search: String
    private let finder: ByteSearch
    let sort: String
    let isDescending: Bool
    private let from: Int
    private let count: Int

    /// Parses the search, sort and paging parameters. Throws `ConsoleError` 400 for an invalid
    /// number.
    init(_ query: [String: String], sort: String) throws(ConsoleError) {
        search = (query["search"] ?? "").lowercased()
        finder = ByteSearch(for: search.utf8)
        self.sort = query["sort"] ?? sort
        isDescending = query["order"] == "desc"
        from = try query.number("from", in: 0...Int(Int32.max)) ?? 0
        count = try query.number("count", in: 1...Self.maxCount) ?? 100
    }

    func finds(_ texts: String...) -> Bool {
        search.isEmpty
            || texts.contains { text in
                let bytes = Array(text.lowercased().utf8)
                return finder.isFound(in: bytes.span)
            }
    }

    /// Sorts the rows and returns the requested page.
    ///
    /// - Parameter orders: a comparator for each value of `sort`. The sort is stable.
    func cut<Row>(
        _ rows: [Row], _ orders: [String: (Row, Row) -> Bool]
    ) throws(ConsoleError) -> ArraySlice<Row> {
        guard let isBefore = orders[sort] else {
            throw ConsoleError(
                400,
                "sort must be one of \(orders.keys.sorted().joined(separator: ", ")), got "
                    + "'\(sort)'")
        }
        let sorted = rows.sorted { isDescending ? isBefore($1, $0) : isBefore($0, $1) }
        return sorted.dropFirst(from).prefix(count)
    }

    /// Returns the response body: the total row count and the rows of this page.
    func responseBody<Row>(
        _ rows: some Sequence<Row>, of total: Int, _ show: (Row) -> JSONValue
    ) -> JSONObject {
        ["total": .integer(total), "from": .integer(from), "rows": .array(rows.map(show))]
    }
}

extension [String: String] {
    /// Returns an integer query parameter, or nil if it is absent.
    func number<Number: FixedWidthInteger>(
        _ name: String, in range: ClosedRange<Number>
    ) throws(ConsoleError) -> Number? {
        guard let text = self[name], !text.isEmpty else { return nil }
        guard let number = Number(text), range.contains(number) else {
            throw ConsoleError(
                400,
                "\(name) must be an integer between \(range.lowerBound) and \(range.upperBound), "
                    + "got '\(text)'")
        }
        return number
    }
}

extension JSONValue {
    /// Returns an integer, or `null` for nil.
    static func integer(_ value: (some BinaryInteger)?) -> JSONValue {
        value.map { .integer($0) } ?? .null
    }
}
