import ByteCodec
import NIOCore
import Raft

extension Message.Payload {
    /// The frame kind of this message.
    var kind: FrameKind {
        switch self {
        case .preVote: .preVote
        case .preVoteReply: .preVoteReply
        case .vote: .vote
        case .voteReply: .voteReply
        case .append: .append
        case .appendReply: .appendReply
        case .heartbeat: .heartbeat
        case .heartbeatReply: .heartbeatReply
        case .commit: .commit
        case .readIndex: .readIndex
        case .readIndexReply: .readIndexReply
        case .forward: .forward
        case .forwardReply: .forwardReply
        case .timeoutNow: .timeoutNow
        case .snapshotOffer: .snapshotOffer
        case .snapshotRequest: .snapshotRequest
        case .snapshotChunk: .snapshotChunk
        case .snapshotRefusal: .snapshotRefusal
        case .retire: .retire
        }
    }

    /// Which connection carries this message.
    package var role: LinkRole { if case .snapshotChunk = self { .bulk } else { .control } }

    /// At least as many bytes as ``encode(into:version:)`` writes, without looking into payloads.
    var byteCountMax: Int {
        switch self {
        case .append(let append): append.entries.reduce(Self.fixedBytesMax) { $0 + $1.byteCount }
        case .forward(let forward): forward.proposals.reduce(Self.fixedBytesMax) { $0 + Self.elementBytesMax + $1.command.payload.count }
        case .forwardReply(let reply): Self.fixedBytesMax + reply.items.count * Self.elementBytesMax
        case .snapshotOffer(let meta): Self.fixedBytesMax + 8 * meta.membership.nodeCount + meta.contentHash.count
        case .snapshotChunk(let chunk): Self.fixedBytesMax + chunk.bytes.count
        case .preVote, .preVoteReply, .vote, .voteReply, .appendReply, .heartbeat, .heartbeatReply, .commit, .readIndex, .readIndexReply,
            .timeoutNow, .snapshotRequest, .snapshotRefusal, .retire:
            Self.fixedBytesMax
        }
    }

    /// Room for the fields of any message that have a fixed width; the widest is the snapshot offer with 74 bytes.
    private static let fixedBytesMax = 96
    /// Room for a proposal without its payload (32 bytes), and for an item of a reply (25).
    private static let elementBytesMax = 32

    /// - Parameter version: The one that both ends agreed on.
    func encode(into buffer: inout ByteBuffer, version: UInt16) {
        switch self {
        case .preVote(let request), .vote(let request):
            buffer.write(request.campaign)
            buffer.write(request.last)
            buffer.write(request.isTransfer)
            buffer.write(request.generation)
        case .preVoteReply(let reply), .voteReply(let reply):
            buffer.write(reply.campaign)
            buffer.write(reply.isGranted)
        case .append(let append):
            buffer.write(append.previous)
            buffer.write(append.commit)
            buffer.write(append.epoch)
            buffer.write(list: append.entries, length: .uint32) { $0.write($1) }
        case .appendReply(let reply): buffer.write(reply)
        case .heartbeat(let beat):
            buffer.write(beat.commit)
            buffer.write(beat.epoch)
            buffer.write(beat.sentAt)
            buffer.write(beat.last)
        case .heartbeatReply(let reply):
            buffer.write(reply.epoch)
            buffer.write(reply.echoedSentAt)
            buffer.write(reply.applied)
            buffer.write(reply.isCounted)
            buffer.write(reply.featureLevelMax)
        case .commit(let id): buffer.write(id)
        case .readIndex(let id, let isCounted):
            buffer.write(id)
            buffer.write(isCounted)
        case .readIndexReply(let id, let at):
            buffer.write(id)
            buffer.write(optional: at) { $0.write($1) }
        case .forward(let forward):
            buffer.write(forward.incarnation)
            buffer.write(forward.number)
            buffer.write(list: forward.proposals, length: .uint32) {
                $0.write($1.ticket)
                $0.write($1.command)
                $0.write(optional: $1.deadline) { $0.write($1) }
            }
        case .forwardReply(let reply):
            buffer.write(reply.incarnation)
            buffer.write(list: reply.items, length: .uint32) { $0.write($1) }
        case .timeoutNow(let expecting): buffer.write(expecting)
        case .snapshotOffer(let meta):
            buffer.write(meta.image)
            buffer.write(meta.membership)
            buffer.write(meta.membershipIndex)
            buffer.write(meta.byteCount)
            buffer.write(field: meta.contentHash, length: .uint32)
        case .snapshotRequest(let image, let offset):
            buffer.write(image)
            buffer.write(offset)
        case .snapshotChunk(let chunk):
            buffer.write(chunk.image)
            buffer.write(chunk.offset)
            buffer.write(chunk.isLast)
            buffer.write(field: chunk.bytes, length: .uint32)
        case .snapshotRefusal(let image, let fault):
            buffer.write(image)
            buffer.write(fault.tag)
        case .retire(let generation): buffer.write(generation)
        }
    }
}

extension ByteBuffer {
    fileprivate mutating func write(_ reply: AppendReply) {
        switch reply.result {
        case .matched(let id):
            write(AppendResultTag.matched)
            write(id)
        case .mismatch(let rejected, let hint):
            write(AppendResultTag.mismatch)
            write(rejected)
            write(hint)
        }
        write(reply.epoch)
        write(reply.isCounted)
    }

    fileprivate mutating func write(_ item: ForwardReply.Item) {
        write(item.ticket)
        switch item.result {
        case .appended(let id):
            write(ForwardResultTag.appended)
            write(id)
        case .refused(let refusal):
            write(ForwardResultTag.refused)
            write(refusal)
        case .unknown: write(ForwardResultTag.unknown)
        }
    }
}

extension SnapshotFault {
    fileprivate var tag: UInt8 {
        switch self {
        case .damaged: SnapshotFaultTag.damaged
        case .noSpace: SnapshotFaultTag.noSpace
        case .featureLevel: SnapshotFaultTag.featureLevel
        case .gone: SnapshotFaultTag.gone
        }
    }
}
