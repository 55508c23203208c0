/// The clients that create the most items of one kind, in bounded memory (Misra and Gries, 1982).
///
/// A count is never too high, and too low by at most 1/33 of all items. Client ids that differ only
/// in words with digits, such as `producer-1` and `producer-2`, count as one client.
package struct TopCreators: Sendable {
    private struct Entry: Sendable {
        /// The UTF-8 of the principal, and of the client id's pattern.
        var principal: [UInt8]
        var pattern: [UInt8]
        /// The only client with this pattern so far, or else the pattern.
        var client: ClientName
        var count: Int
    }

    /// The maximum number of tracked clients.
    static let capacity = 32
    /// The time in ms after which all counts are halved, so that former clients drop out.
    static let halfLifeMs: Int64 = 86_400_000

    private var entries: [Entry] = []
    /// When the counts were last halved (monotonic, in ms).
    private var halved: Int64?

    package init() {}

    /// Counts items that a client has created.
    ///
    /// - Parameter now: monotonic, in ms.
    package mutating func add(_ count: Int, by client: ClientName, now: Int64) {
        age(now: now)
        let principal = Array(client.principal.utf8)
        let pattern = Self.pattern(of: client.clientID)
        let known = entries.firstIndex { $0.pattern == pattern && $0.principal == principal }
        if let known {
            entries[known].count += count
            guard !entries[known].client.clientID.utf8.elementsEqual(client.clientID.utf8) else {
                return
            }
            entries[known].client = ClientName(
                principal: client.principal, clientID: String(decoding: pattern, as: UTF8.self))
            return
        }
        entries.append(Entry(principal: principal, pattern: pattern, client: client, count: count))
        guard entries.count > Self.capacity, let least = entries.map(\.count).min() else { return }
        reduce { $0 - least }
    }

    /// Returns up to `limit` clients, the one with the most items first.
    ///
    /// - Parameter now: monotonic, in ms.
    package mutating func top(_ limit: Int, now: Int64) -> [(client: ClientName, count: Int)] {
        age(now: now)
        return entries.sorted { $0.count > $1.count }.prefix(limit).map { ($0.client, $0.count) }
    }

    private mutating func age(now: Int64) {
        let last = halved ?? now
        let periods = max(0, now - last) / Self.halfLifeMs
        halved = last + periods * Self.halfLifeMs
        if periods > 0 { reduce { $0 >> periods } }
    }

    private mutating func reduce(_ change: (Int) -> Int) {
        for index in entries.indices { entries[index].count = change(entries[index].count) }
        entries.removeAll { $0.count <= 0 }
    }

    /// Returns a client id with `*` in place of each word that contains a digit.
    private static func pattern(of clientID: String) -> [UInt8] {
        var pattern: [UInt8] = []
        var wordStart = 0
        var isReplaced = false
        for byte in clientID.utf8 {
            switch Unicode.Scalar(byte) {
            case "0"..."9":
                pattern.removeLast(pattern.count - wordStart)
                pattern.append(UInt8(ascii: "*"))
                isReplaced = true
            case "a"..."z", "A"..."Z", "\u{80}"...:
                if !isReplaced { pattern.append(byte) }
            default:
                pattern.append(byte)
                wordStart = pattern.count
                isReplaced = false
            }
        }
        return pattern
    }
}
