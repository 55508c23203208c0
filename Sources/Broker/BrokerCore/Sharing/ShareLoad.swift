import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import ShareLeaders
import SharePartitions
import TieredStorage

/// Loads a share-partition from the share coordinator.
///
/// If the state has no start offset, the load applies `share.auto.offset.reset` and stores the
/// result before any record is delivered. Otherwise a later load could choose a later offset and
/// skip the records in between, as Apache Kafka does.
struct ShareLoad {
    /// The pause in ms while a new leader's high watermark may still be stale.
    private static let retryBackoffMs: Int64 = 50

    let cell: ShareCell
    unowned let loop: BrokerLoop
    private var driver: ShareDriver { ShareDriver(cell, on: loop) }

    /// Reads the state, and passes the result to the cell.
    func start(now: ClockReading) {
        loop.readShareState(cell.key, leaderEpoch: cell.leaderEpoch.rawValue, now: now) {
            result, now in
            switch result {
            case .failure(let error): fail(error, now)
            case .success(let state) where state.startOffset >= 0:
                finish(LoadedShareState.parse(state), now)
            case .success(let state):
                loop.whenReadable(
                    [cell.partition], .required, maxWaitMs: ReadableWait.maxWaitMs, now: now
                ) { loop in
                    loop.whenSourcesPolled([cell.partition], now: now) {
                        self.loop.soon { chooseStart(stateEpoch: state.stateEpoch, $1) }
                    }
                }
            }
        }
    }

    private func chooseStart(stateEpoch: Int32, _ now: ClockReading) {
        guard driver.run(now, { $0.isLoading }) else { return }
        let partition = cell.partition
        let (start, end, isEndUnknown) = partition.locked { replica -> (Offset, Offset, Bool) in
            let log = replica.log
            let end = replica.highWatermark
            let trailsSource =
                replica.isSourceUnknown(partition.remote)
                || log.config.isReadOnly && end < log.logEndOffset
            return (log.logStartOffset, end, replica.isEndUnknown || trailsSource)
        }
        switch driver.settings.offsetReset {
        case .earliest: store(start.rawValue, stateEpoch: stateEpoch, now)
        case _ where isEndUnknown:
            loop.after(Self.retryBackoffMs, now: now) { chooseStart(stateEpoch: stateEpoch, $1) }
        case .latest: store(end.rawValue, stateEpoch: stateEpoch, now)
        case .byDuration(let ageMs):
            let timestamp = max(0, now.wallMs.saturatingDifference(ageMs))
            guard partition.locked({ $0.log.config.tiering == nil }) else {
                return startInEitherTier(at: timestamp, below: end, stateEpoch: stateEpoch, now)
            }
            loop.inBackground { _ in
                Self.offset(at: timestamp, in: partition, below: end)
            } then: { result, now in
                switch result {
                case .success(let offset): store(offset.rawValue, stateEpoch: stateEpoch, now)
                case .failure(let error):
                    finish(.failure(ShareError(error.kafkaError)), now)
                }
            }
        }
    }

    private func startInEitherTier(
        at timestamp: Int64, below end: Offset, stateEpoch: Int32, _ now: ClockReading
    ) {
        let configs = loop.view.controller.brokerConfigs
        loop.findOffset(
            in: cell.partition, timestamp: timestamp,
            timeoutMs: configs.number(.remoteListOffsetsRequestTimeoutMs), now: now
        ) { result, now in
            switch result {
            case .success(let found):
                store(min(found?.offset ?? end, end).rawValue, stateEpoch: stateEpoch, now)
            case .failure(let error):
                // The Java consumer treats REQUEST_TIMED_OUT as fatal.
                let code = error == .requestTimedOut ? KafkaError.replicaNotAvailable : error
                finish(.failure(ShareError(code)), now)
            }
        }
    }

    /// Returns the first offset at or after `timestamp`, or `end` if there is none. Blocks.
    private static func offset(
        at timestamp: Int64, in partition: PartitionCell, below end: Offset
    ) -> Result<Offset, LogError> {
        Result { () throws(LogError) in
            let found = try partition.lookUp { replica throws(LogError) in
                try replica.log.offset(forTimestamp: timestamp, upTo: end)
            }
            return min(found?.offset ?? end, end)
        }
    }

    private func store(_ startOffset: Int64, stateEpoch: Int32, _ now: ClockReading) {
        let write = ShareStateWrite(
            stateEpoch: stateEpoch, leaderEpoch: cell.leaderEpoch.rawValue,
            startOffset: startOffset, deliveryCompleteCount: 0, batches: [])
        loop.writeShareState(cell.key, write, now: now) { error, now in
            if let error { return fail(error, now) }
            if cell.partition.locked({ $0.log.config.tiering != nil }) {
                loop.emit(.tiering(TieringJob { $0.points.hasten() }))
            }
            let state = LoadedShareState(stateEpoch: stateEpoch, startOffset: startOffset)
            finish(.success(state), now)
        }
    }

    private func finish(_ result: Result<LoadedShareState, ShareError>, _ now: ClockReading) {
        let settings = driver.settings
        driver.run(now) { $0.loaded(result, settings: settings, now: now) }
    }

    /// Fails the waiting fetches with an error that clients retry. The Java consumer treats the
    /// coordinator's own error codes as fatal.
    private func fail(_ error: ShareStateError, _ now: ClockReading) {
        let message = "Cannot load the share-partition: \(error.message ?? error.code.message)"
        let failure = ShareError(fencedBy: error) ?? ShareError(.notLeaderOrFollower, message)
        finish(.failure(failure), now)
    }
}
