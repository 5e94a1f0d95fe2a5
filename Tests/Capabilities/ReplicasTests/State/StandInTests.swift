import ByteCodec
import Testing

@testable import Replicas
@testable import State

@Suite("What a region stores about standing in")
struct StandInTests {
    private func client(_ arn: String, at milliseconds: Int64) -> FailoverClient {
        FailoverClient(arn: arn, address: "h", lastCallAt: Timestamp(millisecondsSince1970: milliseconds))
    }

    @Test("the list keeps the last call of the most recent clients, whatever the order of the nodes' reports")
    func mostRecentClients() {
        let calls = (0..<60).flatMap { [client("c\($0)", at: Int64($0)), client("c\($0)", at: Int64($0) + 100)] }
        let clients = FailoverClients(calls)
        #expect(clients.all == (10..<60).reversed().map { client("c\($0)", at: Int64($0) + 100) })
        #expect(FailoverClients(calls.reversed()) == clients)
    }

    @Test("a client counts for a day")
    func recentClients() {
        let clients = FailoverClients([client("old", at: 0), client("new", at: 1)])
        #expect(clients.recent(at: Timestamp(millisecondsSince1970: 86_400_000)).map(\.arn) == ["new"])
    }

    @Test("the bytes of the rows and of a command are fixed")
    func bytes() throws {
        let clients = FailoverClients([client("c", at: 2)])
        let row: [UInt8] = [1, 1, 1, 99, 1, 104, 0, 0, 0, 0, 0, 0, 0, 2]
        #expect(try clients.encoded == row && FailoverClients(decoding: row.span.bytes) == clients)
        #expect(FailoverClients.key(servedBy: .remote, of: "r").bytes == [59, 15, 2, 1, 114])
        #expect(StandInRecord(region: "r", kind: .ended).encoded == [1, 1, 114, 2, 0])
        #expect(StandInRecord.key(of: "r").bytes == [59, 16, 1, 114])
        var command: [UInt8] = []
        StandInCommand.addClients(region: "r", clients).write(to: &command)
        #expect(command == [60, 1, 1, 114] + row)
    }
}
