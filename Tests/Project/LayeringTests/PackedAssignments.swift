/// Finds statements that assign several values through a tuple literal. Swaps and returned tuples
/// are allowed.
enum PackedAssignments {
    /// Returns the 1-based lines of such statements in code without comments and strings.
    static func lines(in code: String) -> [Int] {
        let bytes = Array(code.utf8)
        let sign = Array(") =".utf8)
        var found: [Int] = []
        var line = 1
        for index in bytes.indices {
            if bytes[index] == UInt8(ascii: "\n") { line += 1 }
            guard bytes[index] == sign[0], bytes[index...].starts(with: sign) else { continue }
            if isPacked(bytes[...index], bytes[(index + sign.count)...]) { found.append(line) }
        }
        return found
    }

    private static func isPacked(_ left: ArraySlice<UInt8>, _ right: ArraySlice<UInt8>) -> Bool {
        let prefix = String(decoding: right.prefix(80), as: UTF8.self)
        guard let opening = prefix.prefixMatch(of: /\s+(?:try |await )*(?=\()/),
            let values = tuple(right.dropFirst(opening.output.utf8.count)),
            let targets = tuple(left.reversed()), values.elements.count > 1
        else { return false }
        // In `name: (A, B) = (a, b)`, the left tuple is the type of one variable.
        let before = String(decoding: left.dropLast(targets.length).suffix(80), as: UTF8.self)
        if before.contains(/(?:let|var|,|\()\s+\w+: $/) { return false }
        if before.hasSuffix("case ") { return false }
        let names = targets.elements.map { Array($0.reversed()) }
        return Set(names) != Set(values.elements)
    }

    /// Returns the elements of the tuple that starts the bytes, without whitespace, and its length.
    /// The bytes may be in reverse order.
    private static func tuple(_ bytes: some Collection<UInt8>)
        -> (elements: [[UInt8]], length: Int)?
    {
        let isForward = bytes.first == UInt8(ascii: "(")
        let opening = (isForward ? "([{" : ")]}").utf8
        let closing = (isForward ? ")]}" : "([{").utf8
        var elements: [[UInt8]] = [[]]
        var depth = 0
        for (offset, byte) in bytes.enumerated() {
            if closing.contains(byte) { depth -= 1 }
            if depth == 0, offset > 0 { return (elements, offset + 1) }
            if depth == 1, byte == UInt8(ascii: ",") {
                elements.append([])
            } else if depth > 0, !" \n".utf8.contains(byte) {
                elements[elements.count - 1].append(byte)
            }
            if opening.contains(byte) { depth += 1 }
        }
        return nil
    }
}
