import KafkaWire

/// The work on a log that waits while a recovery point, a backup, a comparison or a table needs
/// it unchanged.
package struct BackupHolds {
    /// On `__transaction_state`: the monotonic time in ms until which commits wait.
    package var commitsUntilMs = Int64.min
    /// The cleaner must not use the records from this offset on.
    package var cleanableEnd = Offset(.max)
    /// Whether the result of the cleaner's last pass is being uploaded.
    package var isUploadingCleaned = false
    /// Whether the log is being compared with other replicas.
    package var isCompared = false
    /// Whether the cleaner must not start on the log.
    package var pausesCleaner: Bool { isUploadingCleaned || isCompared }
    /// Whether DeleteRecords and the pruning of share state must leave the log start offset.
    package var keepsStart = false
    /// The first offset that the topic's table is not known to have (`PartitionCell.tableHold`).
    package var tableOffset = Offset.zero
}
