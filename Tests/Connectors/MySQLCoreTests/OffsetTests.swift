import ConnectCore
import MySQLCore
import Testing

@Suite struct OffsetTests {
    private let uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

    private func offset(_ file: String, _ position: Int64, _ gtids: String? = nil) -> BinlogOffset {
        var offset = BinlogOffset(file: file, position: position)
        offset.gtids = gtids.flatMap { GTIDSet("\(uuid):\($0)") }
        return offset
    }

    @Test func survivesStorage() {
        var stored = offset("b.000002", 9, "1-4")
        stored.event = 2
        stored.row = 3
        stored.identity = "i"
        stored.isInSnapshot = true
        #expect(BinlogOffset(stored.map()) == stored)
        #expect(
            BinlogOffset(["file": .string("b"), "pos": .int64(4), "gtids": .string("x")]) == nil)
    }

    @Test func aStatementIsRecoveredOnlyIfItIsNotStreamedAgain() {
        func isRecovered(_ recorded: BinlogOffset, at stored: BinlogOffset) -> Bool {
            stored.includes(recorded, gtid: nil) { _ in true }
        }
        let statement = offset("b.999999", 50, "1-4")
        #expect(!isRecovered(statement, at: offset("b.999999", 50, "1-4")))
        #expect(isRecovered(statement, at: offset("other.000001", 4, "1-5")))
        #expect(!isRecovered(statement, at: offset("b.999999", 49)))
        #expect(isRecovered(statement, at: offset("b.999999", 50)))
        #expect(isRecovered(statement, at: offset("b.1000000", 4)))
    }
}
