internal import AuditRecords
package import AuditTrail
internal import CommandLine
internal import FoundationEssentials
package import NIOCore
internal import NIOPosix
internal import Operator
internal import Processes
internal import State

/// A request for one step of reading a node's trail. It is also sent between nodes as JSON, so members may only be
/// added.
package enum TrailRequest: Codable, Sendable {
    case search(AuditQuery, from: UInt64, limit: Int)
    case tally(AuditTally.Metric, AuditQuery, from: UInt64)
    case verify(Verification)
    /// Verifies a copy that the node holds. Between nodes, this is wrapped in a ``CopyRequest``.
    case verifyCopy(ChainID, Verification)

    static var noTrailError: CommandFailure {
        CommandFailure("it keeps no audit trail; 'conclave status' says how to switch it on")
    }

    /// - Returns: An encoded ``TrailAnswer``.
    package static func answer(_ request: ByteBuffer, from trail: Trail?, of node: UInt64) async -> ByteBuffer {
        func encoded(_ answer: TrailAnswer<some Any>) -> ByteBuffer {
            ByteBuffer(bytes: (try? JSONEncoder().encode(answer)) ?? Data())
        }
        guard let trail, !trail.isUnused else { return encoded(TrailAnswer<Bool>(error: "\(noTrailError)")) }
        func readStep<Step: ReadingStep>(_ read: @escaping @Sendable () throws -> Step) async throws -> ByteBuffer {
            let isComplete = try await trail.waitForAnsweredWrites(on: MultiThreadedEventLoopGroup.singleton.any())
            var step = try await runBlocking(read)
            if step.hasDamage == true { trail.requestCheck() }
            if !isComplete {
                let text = "it needs a majority and a working disk to record its latest writes; see 'conclave status'"
                step.gap = TrailGap(node: node, text: text, isFailure: true)
            }
            return encoded(TrailAnswer(value: step))
        }
        do {
            switch try JSONDecoder().decode(Self.self, from: Data(request.readableBytesView)) {
            case .search(let query, let start, let limit):
                return try await readStep { try trail.search(query, from: start, limit: limit) }
            case .tally(let subject, let query, let start):
                return try await readStep { try trail.tally(subject, of: query, from: start) }
            case .verify(let verification):
                let result = try await runBlocking { try trail.verify(verification) }
                if result.isDone, !result.findings.isEmpty { trail.reportDamage() }
                return encoded(TrailAnswer(value: result))
            case .verifyCopy:
                return encoded(TrailAnswer<Bool>(error: "this request applies to its copies, not to its own trail"))
            }
        } catch {
            return encoded(TrailAnswer<Bool>(error: "\(error)"))
        }
    }
}

struct TrailAnswer<Value: Codable>: Codable {
    var value: Value?
    var error: String?

    static func value(in json: Data) throws -> Value {
        let answer = try? JSONDecoder().decode(Self.self, from: json)
        guard let value = answer?.value else {
            throw CommandFailure(answer?.error ?? "its answer cannot be read")
        }
        return value
    }
}
