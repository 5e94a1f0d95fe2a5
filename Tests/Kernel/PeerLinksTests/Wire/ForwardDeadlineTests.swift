import NIOCore
import Raft
import Testing

@testable import PeerLinks

@Suite("Deadlines of forwarded proposals on the wire")
struct ForwardDeadlineTests {
    private func forward(deadline: Instant?) -> Frame {
        let proposal = Proposal(ticket: Ticket(1), command: Command([7], onlyIfTerm: Term(2)), deadline: deadline)
        return .raft(Term(2), .forward(Forward(incarnation: Incarnation(3), number: 4, proposals: [proposal])))
    }

    @Test("version 2 appends the deadline, and version 1 leaves it out")
    func encoding() throws {
        let frame = forward(deadline: Instant(nanoseconds: 0x0102))
        #expect(frame.bytes == forward(deadline: nil).bytes)

        var buffer = ByteBuffer()
        frame.encode(into: &buffer, version: 2)
        buffer.moveReaderIndex(forwardBy: WireFormat.lengthBytes)
        let deadline: [UInt8] = [1, 0, 0, 0, 0, 0, 0, 1, 2]
        #expect(Array(buffer.readableBytesView) == Array(frame.bytes[WireFormat.lengthBytes...]) + deadline)
        #expect(try Frame(decoding: buffer, version: 2) == frame)
    }
}
