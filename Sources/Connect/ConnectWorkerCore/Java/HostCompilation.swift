/// Reads the errors of the Java compiler. The host is compiled against Apache Kafka's jars at each
/// start, which checks every class, method and field that it names.
package enum HostCompilation {
    /// Returns what the jars lack, given the lines of the JVM's standard error. The result is empty
    /// if the compiler has reported no error.
    package static func missingItems(in output: [String]) -> [String] {
        let marker = ": error: "
        let starts = output.indices.filter {
            output[$0].hasPrefix("/proc/self/fd/") && output[$0].contains(marker)
        }
        var items: [String] = []
        for (start, end) in zip(starts, starts.dropFirst() + [output.count]) {
            let lines = output[start..<end].map { $0.split(separator: " ").joined(separator: " ") }
            func field(_ name: String) -> Substring? {
                lines.first { $0.hasPrefix(name) }?.dropFirst(name.count)
            }
            let message = lines[0].split(separator: marker, maxSplits: 1).last ?? ""
            let item: String
            if let symbol = field("symbol: ") {
                let owner = field("location: ")?.split(separator: " ").last
                item = symbol + (symbol.hasPrefix("class ") ? "" : owner.map { " of \($0)" } ?? "")
            } else {
                item = message + (lines.dropFirst().first.map { ", at `\($0)`" } ?? "")
            }
            if !items.contains(item) { items.append(item) }
        }
        return items
    }
}
