import ByteCodec
import Raft

extension ByteReader {
    /// Decodes the Raft message in the body of a frame of the given kind.
    ///
    /// - Parameter version: The negotiated protocol version.
    mutating func payload(_ kind: FrameKind, version: UInt16) throws(DecodingFailure) -> Message.Payload {
        switch kind {
        case .preVote: return .preVote(try voteRequest())
        case .preVoteReply: return .preVoteReply(try voteReply())
        case .vote: return .vote(try voteRequest())
        case .voteReply: return .voteReply(try voteReply())
        case .append: return .append(try append())
        case .appendReply: return .appendReply(try appendReply())
        case .heartbeat: return .heartbeat(try heartbeat())
        case .heartbeatReply: return .heartbeatReply(try heartbeatReply())
        case .commit: return .commit(try entryID())
        case .readIndex: return .readIndex(try readRequestID(), isCounted: try flag())
        case .readIndexReply:
            return .readIndexReply(
                try readRequestID(), at: try optional { reader throws(DecodingFailure) in try reader.entryID() })
        case .forward: return .forward(try forward())
        case .forwardReply: return .forwardReply(try forwardReply())
        case .timeoutNow: return .timeoutNow(expecting: try entryID())
        case .snapshotOffer: return .snapshotOffer(try snapshotMeta())
        case .snapshotRequest: return .snapshotRequest(try snapshotImage(), offset: try counter())
        case .snapshotChunk: return .snapshotChunk(try snapshotChunk())
        case .snapshotRefusal: return .snapshotRefusal(try snapshotImage(), try snapshotFault())
        case .retire: return .retire(generation: try counter())
        case .hello, .helloReply, .refusal, .close, .ping, .pong, .request, .reply: throw .unknownValue
        }
    }

    private mutating func voteRequest() throws(DecodingFailure) -> VoteRequest {
        VoteRequest(campaign: try term(), last: try entryID(), isTransfer: try flag(), generation: try counter())
    }

    private mutating func voteReply() throws(DecodingFailure) -> VoteReply {
        VoteReply(campaign: try term(), isGranted: try flag())
    }

    private mutating func append() throws(DecodingFailure) -> Append {
        let previous = try entryID()
        let commit = try index()
        let epoch = try counter()
        let entries = try list(length: .uint32, elementBytesMin: EntryTag.entryBytesMin) {
            reader throws(DecodingFailure) in try reader.entry()
        }
        return Append(previous: previous, entries: entries, commit: commit, epoch: epoch)
    }

    private mutating func appendReply() throws(DecodingFailure) -> AppendReply {
        let result: AppendReply.Result
        switch try number(UInt8.self) {
        case AppendResultTag.matched: result = .matched(try entryID())
        case AppendResultTag.mismatch: result = .mismatch(rejected: try entryID(), hint: try entryID())
        default: throw .unknownValue
        }
        return AppendReply(result: result, epoch: try counter(), isCounted: try flag())
    }

    private mutating func heartbeat() throws(DecodingFailure) -> Heartbeat {
        Heartbeat(commit: try entryID(), epoch: try counter(), sentAt: try instant(), last: try entryID())
    }

    private mutating func heartbeatReply() throws(DecodingFailure) -> HeartbeatReply {
        HeartbeatReply(
            epoch: try counter(), echoedSentAt: try instant(), applied: try index(), isCounted: try flag(),
            featureLevelMax: try number())
    }

    private mutating func forward() throws(DecodingFailure) -> Forward {
        Forward(
            incarnation: try incarnation(), number: try counter(),
            proposals: try list(length: .uint32, elementBytesMin: ProposalTag.proposalBytesMin) {
                reader throws(DecodingFailure) in
                var proposal = Proposal(ticket: try reader.ticket(), command: try reader.command())
                if try reader.flag() { proposal.deadline = try reader.instant() }
                return proposal
            })
    }

    private mutating func forwardReply() throws(DecodingFailure) -> ForwardReply {
        ForwardReply(
            incarnation: try incarnation(),
            items: try list(length: .uint32, elementBytesMin: ForwardResultTag.itemBytesMin) {
                reader throws(DecodingFailure) in
                ForwardReply.Item(ticket: try reader.ticket(), result: try reader.forwardResult())
            })
    }

    private mutating func forwardResult() throws(DecodingFailure) -> ForwardReply.Result {
        switch try number(UInt8.self) {
        case ForwardResultTag.appended: return .appended(try entryID())
        case ForwardResultTag.refused: return .refused(try refusal())
        case ForwardResultTag.unknown: return .unknown
        default: throw .unknownValue
        }
    }

    private mutating func snapshotMeta() throws(DecodingFailure) -> SnapshotMeta {
        SnapshotMeta(
            image: try snapshotImage(), membership: try membership(), membershipIndex: try index(),
            byteCount: try counter(),
            contentHash: try field(length: .uint32))
    }

    private mutating func snapshotChunk() throws(DecodingFailure) -> SnapshotChunk {
        let image = try snapshotImage()
        let offset = try counter()
        let isLast = try flag()
        return SnapshotChunk(image: image, offset: offset, bytes: try field(length: .uint32), isLast: isLast)
    }

    private mutating func snapshotFault() throws(DecodingFailure) -> SnapshotFault {
        switch try number(UInt8.self) {
        case SnapshotFaultTag.damaged: return .damaged
        case SnapshotFaultTag.noSpace: return .noSpace
        case SnapshotFaultTag.featureLevel: return .featureLevel
        case SnapshotFaultTag.gone: return .gone
        default: throw .unknownValue
        }
    }
}
