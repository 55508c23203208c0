import Foundation

/// The encodings in which an editor, Windows or a spreadsheet may save a file.
package enum FileEncoding: String, CaseIterable, Sendable {
    case asWritten, windowsLines, oldMacLines, byteOrderMark, utf16, utf16BigEndian, latin1

    /// Returns `text` as it would be saved in this encoding.
    package func bytes(_ text: String) -> [UInt8] {
        let units = text.utf16.map { ($0 >> 8, $0 & 0xFF) }
        return switch self {
        case .asWritten: Array(text.utf8)
        case .windowsLines: Array(text.replacingOccurrences(of: "\n", with: "\r\n").utf8)
        case .oldMacLines: Array(text.replacingOccurrences(of: "\n", with: "\r").utf8)
        case .byteOrderMark: [0xEF, 0xBB, 0xBF] + Array(text.utf8)
        case .utf16: [0xFF, 0xFE] + units.flatMap { [UInt8($0.1), UInt8($0.0)] }
        case .utf16BigEndian: [0xFE, 0xFF] + units.flatMap { [UInt8($0.0), UInt8($0.1)] }
        case .latin1: text.unicodeScalars.map { UInt8($0.value) }
        }
    }
}
