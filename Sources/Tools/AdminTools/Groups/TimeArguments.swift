import KafkaText
import ToolSupport

/// Parses the ISO 8601 values of `--to-datetime` and `--by-duration`.
package enum TimeArguments {
    /// Returns milliseconds since 1970. The time is in UTC unless it ends with an offset.
    package static func dateTime(_ text: String) throws(Failure) -> Int64 {
        guard let instant = ISOInstant(text, .commandLine) else {
            throw Failure(
                "'\(text)' is not a valid date and time.",
                remedy: "Use YYYY-MM-DDThh:mm:ss.sss, in UTC or with an offset such as +01:00.")
        }
        return instant.milliseconds
    }

    /// Returns the length of `PnDTnHnMn.nS` in milliseconds.
    static func duration(_ text: String) throws(Failure) -> Int64 {
        guard let milliseconds = Duration(iso8601: text)?.millisecondsIfRepresentable else {
            throw Failure(
                "'\(text)' is not a valid duration.",
                remedy: "Use PnDTnHnMnS, such as PT1H30M or P7D.")
        }
        return milliseconds
    }
}
