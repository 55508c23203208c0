import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The log of a coordinator: a local partition of `__consumer_offsets`, `__transaction_state` or
/// `__share_group_state`. Each call takes the partition's lock.
struct CellLog: CoordinatorLog {
    let cell: PartitionCell
    let durability: Durability
    let now: Int64
    /// The verification that transactional batches must pass when they are appended (KIP-890).
    var check = TransactionCheck.none
    /// The delayed requests that the appends have unblocked, which the event loop must wake.
    private(set) var wakes: [WaitTicket] = []
    private(set) var appended = false
    private(set) var fault: FileError?

    init(_ cell: PartitionCell, durability: Durability, now: Int64) {
        self.cell = cell
        self.durability = durability
        self.now = now
    }

    var endOffset: Offset { cell.locked { $0.log.logEndOffset } }
    var highWatermark: Offset { cell.locked { $0.highWatermark } }

    mutating func append(
        _ batch: [UInt8], transactionVersion: Int16
    ) -> Result<Offset, KafkaError> {
        let replica = cell.enter()
        defer { cell.leave() }
        guard let epoch = replica.leaderEpoch else { return .failure(replica.unavailableError) }
        var batch = batch
        var span = batch.mutableSpan
        // Bytes have no padding.
        var bytes = unsafe span.mutableBytes
        do throws(AppendError) {
            let info = try replica.log.append(
                &bytes, origin: .coordinator, leaderEpoch: epoch, now: now,
                check: check, transactionVersion: transactionVersion)
            appended = true
            wakes += replica.appended(durability: durability)
            return .success(info.baseOffset)
        } catch {
            switch error {
            case .kafka(let code, _), .invalidRecords(let code, _): return .failure(code)
            case .io(let cause):
                fault = cause
                return .failure(.kafkaStorageError)
            }
        }
    }
}
