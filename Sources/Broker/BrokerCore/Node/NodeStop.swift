import KafkaWire
import LogStorage
import Replication

extension NodeController {
    /// Shuts down cleanly: leaves the cluster, syncs and closes every log, writes the checkpoints
    /// and the clean shutdown marker, and releases the directories.
    ///
    /// No event loop may use the node any more.
    public func stop() {
        leave()
        finishLogOperations()
        _ = directories.moves.suspend(durability: options.durability)
        let maintenance = NodeMaintenance(view: makeView(), environment: environment)
        var failed: Set<String> = []
        recordFailures(of: maintenance.flushAll(), in: &failed)
        closeLogs(&failed)
        recordFailures(of: maintenance.checkpoint(.recoveryPoint), in: &failed)
        recordFailures(of: maintenance.checkpoint(.highWatermark), in: &failed)
        recordFailures(of: maintenance.checkpoint(.logStartOffset), in: &failed)
        do throws(LogError) {
            try quorum.close()
        } catch {
            environment.report(.recovery(.metadataLogNotClosed(reason: "\(error)")))
            failed.insert(options.metadataDirectory)
        }
        markClean(except: failed)
        directories.releaseLocks()
    }

    private func recordFailures(of outcome: NodeMaintenance.Outcome, in failed: inout Set<String>) {
        for (directory, error) in outcome.failures {
            environment.report(.directory(.notClosed(directory, reason: "\(error)")))
            failed.insert(directory)
        }
    }

    private func closeLogs(_ failed: inout Set<String>) {
        for cell in table.cells
        where !failed.contains(cell.logDirectory) && directories.isOnline(cell.logDirectory) {
            let error: LogError? = cell.locked { replica in
                do throws(LogError) {
                    try replica.log.close()
                    return nil
                } catch {
                    return error
                }
            }
            if let error {
                environment.report(
                    .recovery(.logNotClosed(cell.topicPartition, reason: "\(error)")))
                failed.insert(cell.logDirectory)
            }
        }
    }

    private func markClean(except failed: Set<String>) {
        guard holdsPartitions else { return markUntouched() }
        // Logs that were not opened may still need recovery.
        guard hasOpenedPartitions else { return }
        for directory in directories.online where !failed.contains(directory.path) {
            do throws(FileError) {
                try Journal.remove(in: directory.path, environment.fileSystem)
                try directory.cleanShutdownFile(in: environment.fileSystem)
                    .write(brokerEpoch: lifecycle.hasFalseClaim ? -1 : brokerEpoch)
            } catch {
                environment.report(.directory(.notClosed(directory.path, reason: "\(error)")))
            }
        }
    }

    /// Restores the clean shutdown markers when the node stops before opening its partitions, which
    /// are therefore unchanged. If the node had already registered, the marker gets that epoch,
    /// which the controller will compare against (KIP-966).
    private func markUntouched() {
        for plan in lifecycle.plans where plan.wasClean && directories.isOnline(plan.directory) {
            do throws(FileError) {
                try CleanShutdownFile(in: plan.directory, fileSystem: environment.fileSystem)
                    .write(brokerEpoch: max(brokerEpoch, plan.brokerEpoch ?? -1))
            } catch {
                environment.report(.directory(.notClosed(plan.directory, reason: "\(error)")))
            }
        }
    }
}
