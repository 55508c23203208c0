import Foundation
import MartletConnect

/// A temporary file for upload data that does not fit in memory. It is deleted when it is closed or
/// the process ends.
final class OverflowFile {
    private let file: UnsafeMutablePointer<FILE>
    /// The number of bytes not yet freed.
    private var held = 0
    private var end = 0

    /// - Throws: `RunFailure` if the temporary file cannot be created.
    init() throws(RunFailure) {
        guard let file = tmpfile() else {
            throw RunFailure(
                "cannot create a temporary file for buffering upload parts: "
                    + "\(String(cString: strerror(errno)))"
            )
        }
        self.file = file
    }

    deinit { fclose(file) }

    /// Appends bytes and returns their range in the file.
    func append(_ bytes: [UInt8]) throws(RunFailure) -> Range<Int> {
        guard fseek(file, end, SEEK_SET) == 0,
            fwrite(bytes, 1, bytes.count, file) == bytes.count, fflush(file) == 0
        else { throw failure }
        let range = end..<end + bytes.count
        end = range.upperBound
        held += bytes.count
        return range
    }

    func read(_ range: Range<Int>) throws(RunFailure) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: range.count)
        guard fseek(file, range.lowerBound, SEEK_SET) == 0,
            fread(&bytes, 1, bytes.count, file) == bytes.count
        else { throw failure }
        return bytes
    }

    /// Frees a range. Once all ranges are freed, the file is reused from the start.
    func free(_ range: Range<Int>) {
        held -= range.count
        if held == 0 { end = 0 }
    }

    private var failure: RunFailure {
        RunFailure(
            "cannot access the temporary file that buffers upload parts: "
                + "\(String(cString: strerror(errno)))"
        )
    }
}
