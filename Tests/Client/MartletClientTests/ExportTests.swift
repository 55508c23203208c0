import MartletClient
import Testing

/// This file must import no other module of the package.
@Suite struct ExportTests {
    @Test func offsetArithmeticNeedsNoOtherImport() {
        func next(after record: ConsumerRecord) -> Offset { record.offset + 1 }
        #expect(Offset(41) + 1 == Offset(42))
        #expect(Offset(42) - Offset(40) == 2)
    }
}
