import KafkaText

/// Limits the estimated memory of decoded pages and records. A page of a few bytes can encode
/// millions of values, and a record can span any number of pages and columns.
struct DecodingBudget {
    /// The estimated size of a `ParquetValue`, without the contents of a string.
    static let valueBytes = 32

    let limit: Int
    private var used = 0

    init(limit: Int) { self.limit = limit }

    /// The number of bytes that can still be spent.
    var remaining: Int { limit - used }

    /// Accounts for memory that has been freed.
    mutating func release(_ bytes: Int) { used -= bytes }

    /// Accounts for memory that is about to be allocated.
    mutating func spend(_ bytes: Int) throws(DataError) {
        guard bytes <= limit - used else {
            throw DataError(
                "a record and its pages exceed the limit of \(limit) bytes when decoded; write the "
                    + "file with smaller pages")
        }
        used += bytes
    }
}
