import KafkaReplication
import KafkaWire
import LogStorage
import MetadataQuorum
import PartitionCells

/// The disk work of a clean shutdown.
struct NodeStop {
    let context: NodeContext
    let logs: LocalLogs
    let quorum: QuorumReplica
    /// The epoch of this broker's registration, -1 if it has none.
    let brokerEpoch: Int64
    /// Whether the registration claimed a clean shutdown, but a replica has lost records.
    let hasFalseClaim: Bool
    /// The contents of the log directories, if their logs were never opened.
    let unopenedPlans: [LogDirectoryPlan]

    /// Syncs and closes every log, writes the checkpoints and the clean shutdown marker, and
    /// releases the directories.
    func run(makeView: () -> BrokerView) {
        _ = context.directories.moves.suspend(durability: context.options.durability)
        let maintenance = NodeMaintenance(view: makeView(), environment: context.environment)
        var failed: Set<String> = []
        recordFailures(of: maintenance.flushAll(), in: &failed)
        closeLogs(&failed)
        for kind in [OffsetCheckpoint.Kind.recoveryPoint, .highWatermark, .logStartOffset] {
            recordFailures(of: maintenance.checkpoint(kind, isFinal: true), in: &failed)
        }
        do throws(LogError) {
            try quorum.close()
        } catch {
            context.report(.recovery(.metadataLogNotClosed(reason: "\(error)")))
            failed.insert(context.options.metadataDirectory)
        }
        markClean(except: failed)
        context.directories.releaseLocks()
    }

    private func recordFailures(of outcome: MaintenanceOutcome, in failed: inout Set<String>) {
        for (directory, error) in outcome.failures {
            context.report(.directory(.notClosed(directory, reason: "\(error)")))
            failed.insert(directory)
        }
    }

    private func closeLogs(_ failed: inout Set<String>) {
        for cell in logs.table.cells
        where !failed.contains(cell.logDirectory) && context.directories.isOnline(cell.logDirectory)
        {
            let error: LogError? = cell.locked { replica in
                do throws(LogError) {
                    try replica.log.close()
                    return nil
                } catch {
                    return error
                }
            }
            if let error {
                context.report(
                    .recovery(.logNotClosed(cell.topicPartition, reason: "\(error)")))
                failed.insert(cell.logDirectory)
            }
        }
    }

    private func markClean(except failed: Set<String>) {
        guard logs.stage != .unopened else { return markUntouched() }
        // Logs that were not opened may still need recovery.
        guard logs.stage == .open else { return }
        let unclean = failed.union(context.directories.withheld.values.map(\.directory))
        for directory in context.directories.online where !unclean.contains(directory.path) {
            do throws(FileError) {
                try Journal.remove(in: directory.path, context.fileSystem)
                try directory.cleanShutdownFile(in: context.fileSystem)
                    .write(brokerEpoch: hasFalseClaim ? -1 : brokerEpoch)
            } catch {
                context.report(.directory(.notClosed(directory.path, reason: "\(error)")))
            }
        }
    }

    /// Restores the clean shutdown markers when the node stops before opening its partitions, which
    /// are therefore unchanged. If the node had already registered, the marker gets that epoch,
    /// which the controller will compare against (KIP-966).
    private func markUntouched() {
        for plan in unopenedPlans
        where plan.wasClean && context.directories.isOnline(plan.directory) {
            do throws(FileError) {
                try CleanShutdownFile(in: plan.directory, fileSystem: context.fileSystem)
                    .write(brokerEpoch: max(brokerEpoch, plan.brokerEpoch ?? -1))
            } catch {
                context.report(.directory(.notClosed(plan.directory, reason: "\(error)")))
            }
        }
    }
}
