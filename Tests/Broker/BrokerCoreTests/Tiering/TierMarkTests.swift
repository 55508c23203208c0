import KafkaWire
import Testing

#if DEBUG || PLANTED_BUGS
    /// Requires the deleting branches of tiered storage that no simulated world reaches.
    @Suite struct TierMarkTests {
        private func expect(_ mark: Mark, in test: () throws -> Void) rethrows {
            let counts = MarkCounts()
            try Mark.$counts.withValue(counts, operation: test)
            #expect(counts.reached[mark] != nil)
        }

        @Test func backupIsAbandoned() throws {
            var suite = try BackupUploadTests()
            try expect(.tierBackupAbandoned) {
                try suite.cutBackupIsUploadedAgainOnceCompactionIsOff()
            }
        }

        @Test func resumeIsReset() throws {
            try expect(.tierResumeReset) {
                try ReplicaResumeTests().interruptedDownloadIsNeverServed(end: "crash")
            }
        }

        @Test func sharedSegmentsAreSwept() throws {
            try expect(.tierSharedSegmentsSwept) {
                try TopicRestoreTests().topicsThatShareSegmentsOutliveEachOther()
            }
        }

        @Test func startIsRaised() throws {
            try expect(.tierStartRaised) {
                try UploadTests().acceptedLossOfTheStoreRaisesTheStart()
            }
        }
    }
#endif
