import MartletClient

extension OffsetSpec {
    /// Parses the value of `--time`.
    package static func parse(_ text: String) throws(Failure) -> OffsetSpec {
        switch text {
        case "latest", "-1": return .latest
        case "earliest", "-2": return .earliest
        case "max-timestamp", "-3": return .maxTimestamp
        case "earliest-local", "-4": return .earliestLocal
        case "latest-tiered", "-5": return .latestTiered
        case "earliest-pending-upload", "-6": return .earliestPendingUpload
        default:
            guard let time = Int64(text) else {
                throw Failure(
                    "Malformed time argument \(text).",
                    remedy: "Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 "
                        + "or earliest-local / -5 or latest-tiered / -6 or "
                        + "earliest-pending-upload, or a time in milliseconds.")
            }
            return .timestamp(time)
        }
    }
}
