import ClusterController
import KafkaReplication
import KafkaText
import KafkaWire
import SharePartitions

/// One event loop's state for share fetches: the sessions that its connections have opened, cached
/// group configs, and counters.
struct LoopShares {
    /// The counts of requests and acknowledgements since the loop started.
    struct Counters: Sendable {
        var fetches = 0
        var failedFetches = 0
        var expiredFetches = 0
        var acknowledgeRequests = 0
        var failedAcknowledgeRequests = 0
        /// The number of acknowledged records, by the value of the acknowledgement type.
        var records = SIMD8<Int>()
    }

    /// The maximum number of groups whose configs are cached.
    private static let maxCachedGroups = 4096

    var counters = Counters()
    private var sessions: [ConnectionID: [ShareSessions.Key]] = [:]
    private var settings = UTF8Dictionary<ShareSettings>()
    private var settingsOffset: Offset?

    /// Returns a group's configs according to `view`.
    mutating func settings(of group: String, in view: BrokerView) -> ShareSettings {
        if settingsOffset != view.imageOffset || settings.count >= Self.maxCachedGroups {
            settings.removeAll()
            settingsOffset = view.imageOffset
        }
        if let known = settings[group] { return known }
        let read = ShareSettings(
            group: view.image.configs[ConfigResource(.group, group)],
            broker: view.controller.brokerConfigs,
            stateTopic: view.image.configs[.topic(TopicName.shareGroupState)])
        settings[group] = read
        return read
    }

    /// Records that a connection has opened a session, and forgets those that are no longer open.
    mutating func opened(
        _ key: ShareSessions.Key, on connection: ConnectionID,
        isOpen: (ShareSessions.Key) -> Bool
    ) {
        sessions[connection] =
            (sessions[connection] ?? []).filter { $0 != key && isOpen($0) } + [key]
    }

    /// Removes and returns the sessions that a connection has opened.
    mutating func takeSessions(of connection: ConnectionID) -> [ShareSessions.Key] {
        sessions.isEmpty ? [] : sessions.removeValue(forKey: connection) ?? []
    }
}

extension BrokerLoop {
    /// Runs `body` once the current event has been handled, when no lock is held.
    func soon(_ body: @escaping (BrokerLoop, ClockReading) -> Void) {
        emit(.wake([delayed.whenWoken(body)]))
    }

    /// Closes the share sessions of a closed connection and releases their records.
    func closeShareSessions(of connection: ConnectionID) {
        for key in shares.takeSessions(of: connection) {
            let member = view.shares?.withSessions {
                $0.disconnect(key, loop: index, connection: connection.rawValue)
            }
            guard let member else { continue }
            soon { loop, now in
                for cell in loop.view.shares?.cells(of: key.group) ?? [] {
                    ShareDriver(cell, on: loop).run(now) {
                        $0.leave(member, releasing: true, now: now)
                    }
                }
            }
        }
    }
}
