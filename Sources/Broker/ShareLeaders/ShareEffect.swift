import KafkaCoordinators
import KafkaReplication
import LogStorage
import RemoteLog
import SharePartitions
import TieredStorage

/// An action that a `ShareLeader` requests. Each case names the event that receives its result.
package enum ShareEffect {
    /// Wake waiting fetches, on any loop.
    case wake([WaitTicket])
    /// Pass the result of a state write to the requests that waited for it, on any loop.
    case complete([ShareLeader.Acknowledger], ShareError?)
    /// Write to the share coordinator: `stateWritten`.
    case writeState(ShareStateWrite)
    /// Read the stored state again: `stateRead`. If `isAwaited`, fetches wait for the result.
    case verifyState(StoredPosition, isAwaited: Bool)
    /// Write to the dead-letter topic, with the records' contents if `copies`:
    /// `deadLettersWritten`.
    case writeDeadLetters([DeadLetter], topic: String, copies: Bool)
    /// Read a range of the log into the page cache: `prefetched`.
    case prefetch(FileSlice)
    /// Read records from the remote store: `downloaded`.
    case download(RemoteRead)
    /// Remove an unreadable block from the cache of downloads.
    case discard(CachedBlock)
    /// Wait until the partition's high watermark or role changes: `watchStarted`, then
    /// `watchEnded`.
    case watch(ShareLogBounds)
    /// End a watch early.
    case endWatch(WaitTicket)
    /// Set a timer: `timerFired`.
    case setTimer(afterMs: Int64)
    /// Report a damaged log or a failed log directory.
    case reportReadFailure(LogError, directory: String)
    /// Report to the operator why dead letters were not written.
    case reportDeadLetterFailure(reason: String)
}
