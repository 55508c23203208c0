import BrokerCore
import LogStorage

/// Serializes a response, with its file slices spliced in.
enum ResponseBytes {
    /// Returns the bytes, or `nil` if a slice cannot be read, in which case a real node closes the
    /// connection.
    static func all(of response: OutgoingResponse) -> [UInt8]? {
        var bytes: [UInt8] = []
        var isReadable = true
        // Safe because the bytes are copied within the call, and the splice positions are ordered
        // and in bounds.
        unsafe response.withUnsafeBytes { fields in
            var position = 0
            for (index, splice) in response.splices.enumerated() {
                unsafe bytes.append(contentsOf: fields[position..<splice.position])
                position = splice.position
                do throws(FileError) {
                    bytes += try response.slices[index].bytes()
                } catch {
                    isReadable = false
                }
            }
            unsafe bytes.append(contentsOf: fields[position...])
        }
        return isReadable ? bytes : nil
    }
}
