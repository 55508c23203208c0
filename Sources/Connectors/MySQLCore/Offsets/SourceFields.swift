/// The origin of a change: the `source` field of its record.
package struct SourceFields: Sendable {
    package var file: String
    /// The start of the event in its file.
    package var position: Int64
    /// The row's index in its event.
    package var row: Int32 = 0
    package var serverID: Int64 = 0
    package var gtid: String?
    package var thread: Int64?
    package var query: String?
    /// The time of the change, in µs since 1970.
    package var time: Int64 = 0

    /// The file and position, for messages.
    package var location: String { "\(file):\(position)" }

    package init(file: String, position: Int64, time: Int64 = 0) {
        self.file = file
        self.position = position
        self.time = time
    }
}
