import ByteCodec
import Testing

@testable import State
@testable import StateSupport

@Suite struct UnknownSweepTests {
    @Test("a sweep step decodes only for a table in the schema")
    func decoding() {
        for number in UInt8.min...UInt8.max {
            let table = SweptTable(rawValue: number)
            let bytes = Mutation(
                account: .nobody, at: Timestamp(millisecondsSince1970: 1), keyTerm: 1, command: .rekey(.sweep(table))
            ).encode()
            let decoded = try? Mutation(decoding: bytes.span.bytes, schema: .tested)
            #expect((decoded != nil) == (Schema.tested.sweep(of: table) != nil), "table \(number)")
        }
    }
}
