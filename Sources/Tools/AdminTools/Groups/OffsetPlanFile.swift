import KafkaText
import KafkaWire
import ToolSupport

/// A CSV file of offsets, as `--export` writes it: `topic,partition,offset` for a single group
/// given on the command line, or `group,topic,partition,offset`. Semicolons and tabs are also
/// accepted as separators, because spreadsheets may save them.
struct OffsetPlanFile: Equatable {
    private var plans: UTF8Dictionary<[TopicPartition: Offset]> = [:]

    /// Parses the file's contents. `groups` are those on the command line; `path` is used in error
    /// messages.
    init(_ text: String, _ path: String, groups: [String]) throws(Failure) {
        let lines = text.textLines.enumerated().filter { !String($0.element).trimmed.isEmpty }
        let separator = CSVLine.separator(in: lines.first?.element ?? "")
        var isShort: Bool?
        for (index, line) in lines {
            let location = "\(path), line \(index + 1)"
            let cells = try CSVLine.cells(String(line), location, separator: separator)
            if cells.isEmpty { continue }
            let isShortLine = cells.count == 3
            guard cells.count == 4 || isShortLine, isShort ?? isShortLine == isShortLine,
                let partition = Int32(cells[cells.count - 2].trimmed), partition >= 0,
                let offset = Int64(cells[cells.count - 1].trimmed), offset >= 0
            else {
                throw Failure(
                    "\(location): invalid line '\(line)'. Expected topic,partition,offset or "
                        + "group,topic,partition,offset, in the same format on every line.")
            }
            isShort = isShortLine
            guard !isShortLine || groups.count == 1 else {
                throw Failure(
                    "\(location): a file without a group column requires exactly one --group.",
                    remedy: "For several groups, use lines of group,topic,partition,offset.")
            }
            let group = isShortLine ? groups[0] : cells[0]
            let topic = cells[cells.count - 3].trimmed
            let id = TopicPartition(topic: topic, partition: partition)
            plans[group, default: [:]][id] = Offset(offset)
        }
    }

    /// Returns a group's offsets, or `nil` if the file does not list the group.
    func offsets(of group: String) -> [TopicPartition: Offset]? { plans[group] }
}

/// A line of comma-separated values: cells with commas, quotes or line ends are quoted (RFC 4180).
enum CSVLine {
    /// Formats cells as a line, without a newline.
    static func text(_ cells: [String]) -> String {
        cells.map { cell in
            guard
                cell.unicodeScalars.contains(where: {
                    $0 == "," || $0 == "\"" || Character($0).isNewline
                })
            else {
                return cell
            }
            return "\""
                + cell.splitScalars(separator: "\"", omittingEmptySubsequences: false)
                .joined(separator: "\"\"") + "\""
        }.joined(separator: ",")
    }

    /// Detects a line's separator: comma, semicolon or tab, in that order of preference.
    static func separator(in line: Substring) -> Unicode.Scalar {
        [",", ";", "\t"].first(where: line.unicodeScalars.contains) ?? ","
    }

    /// Splits a line into cells, dropping trailing empty ones. `location` is for error messages.
    static func cells(
        _ line: String, _ location: String, separator: Unicode.Scalar = ","
    ) throws(Failure) -> [String] {
        var cells = [""]
        var isQuoted = false
        var rest = line[...].unicodeScalars
        while let next = rest.popFirst() {
            if next == "\"" {
                if isQuoted, rest.first == "\"" {
                    cells[cells.count - 1].append("\"")
                    rest = rest.dropFirst()
                } else {
                    isQuoted.toggle()
                }
            } else if next == separator, !isQuoted {
                cells.append("")
            } else {
                cells[cells.count - 1].unicodeScalars.append(next)
            }
        }
        guard !isQuoted else { throw Failure("\(location): a quoted field has no closing quote.") }
        while cells.last?.isEmpty == true { cells.removeLast() }
        return cells
    }
}
