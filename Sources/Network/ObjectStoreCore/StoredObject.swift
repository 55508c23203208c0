import KafkaText

/// An entry of a bucket listing.
package struct StoredObject: Sendable {
    package let key: String
    /// The object's size in bytes.
    package let size: Int
    /// The ETag, which changes with the content.
    package let tag: String
    /// The time of the last modification in milliseconds since 1970-01-01 UTC, if the store
    /// reports it.
    package let modified: Int64?

    /// Returns nil if the entry is not an object, such as the directory markers that some tools
    /// create.
    package init?(_ entry: XMLContent) {
        guard let key = entry.element("Key"), key.utf8.last != UInt8(ascii: "/"),
            let size = entry.element("Size").flatMap({ Int($0) }), size >= 0,
            let tag = entry.element("ETag")
        else { return nil }
        let modified = entry.element("LastModified").flatMap { ISOInstant($0, .rfc3339) }
        self.init(key: key, size: size, tag: tag, modified: modified?.milliseconds)
    }

    package init(key: String, size: Int, tag: String, modified: Int64? = nil) {
        self.key = key
        self.size = size
        self.tag = tag
        self.modified = modified
    }
}
