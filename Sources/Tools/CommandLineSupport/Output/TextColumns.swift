/// Text in columns, as Kafka's tools print it.
package enum TextColumns {
    /// Pads `text` with trailing spaces to `width`. Never truncates.
    package static func pad(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(0, width - text.count))
    }

    /// Joins cells with one space, each padded to its width (0 for no padding).
    package static func row(_ cells: [String], _ widths: [Int]) -> String {
        zip(cells, widths).map(pad).joined(separator: " ")
    }

    /// Returns the length of the longest string, at least `minimum`.
    package static func width(_ texts: some Sequence<String>, atLeast minimum: Int) -> Int {
        texts.reduce(minimum) { max($0, $1.count) }
    }

    /// Formats a table. Each column is as wide as its widest cell and ends with a tab.
    package static func table(_ header: [String], _ rows: [[String]]) -> String {
        let widths = header.indices.map { column in
            width(rows.map { $0[column] }, atLeast: header[column].count)
        }
        return ([header] + rows).map { cells in
            zip(cells, widths).map { pad($0, $1) + "\t" }.joined() + "\n"
        }.joined()
    }
}
