extension LogicalType {
    /// Returns the stored integer for a date, time or timestamp.
    ///
    /// - Parameter milliseconds: the time since 1970-01-01 UTC.
    /// - Throws: `DataError` for a date that has a time of day, or a time outside one day.
    func number(ofDate milliseconds: Int64) throws(DataError) -> Int64 {
        switch self {
        case .date:
            let (days, rest) = milliseconds.quotientAndRemainder(
                dividingBy: Self.millisecondsPerDay)
            guard rest == 0, let days = Int32(exactly: days) else {
                throw DataError(
                    "\(ConnectValue.dateText(milliseconds)) is not a valid Date value: its time of "
                        + "day must be zero"
                )
            }
            return Int64(days)
        case .time:
            guard (0...Self.millisecondsPerDay).contains(milliseconds) else {
                throw DataError(
                    "\(ConnectValue.dateText(milliseconds)) is not a valid Time value: its date "
                        + "must be 1970-01-01"
                )
            }
            return milliseconds
        case .timestamp, .decimal: return milliseconds
        }
    }
}

extension ConnectSchema {
    /// The scale of a Decimal schema.
    ///
    /// - Throws: `DataError` if the `scale` parameter is missing or not a number.
    public var decimalScale: Int32 {
        get throws(DataError) {
            guard let text = parameter("scale"), let scale = Int32(text) else {
                throw DataError("the Decimal schema requires the integer parameter \"scale\"")
            }
            return scale
        }
    }

    /// Returns a decimal's unscaled bytes, as a Decimal field stores them.
    ///
    /// - Throws: `DataError` if the number's scale differs from the schema's.
    public func unscaled(_ value: ConnectDecimal) throws(DataError) -> [UInt8] {
        let scale = try decimalScale
        guard value.scale == scale else {
            throw DataError(
                "the decimal \(value) has scale \(value.scale), but its schema has scale \(scale)")
        }
        return value.unscaled
    }
}
