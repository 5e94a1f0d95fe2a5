internal import AuditRecords
package import AuditTrail
internal import CommandLine
internal import FoundationEssentials
package import NIOCore
internal import NIOPosix
internal import Operator
internal import Processes
internal import State

/// Requests that commands send to a running node about its cluster's audit trails.
enum AuditRequest: AdminRequestEnum {
    /// Every command sends this first, which records the command in the audit trail. The response is an
    /// ``AuditOverview``.
    case overview(command: String)
    /// The response is a list of ``SecretSummary``.
    case secrets
    /// Like ``secrets``, for the parameters whose paths have the prefix. Since release 0.12.0.
    case parameters(prefix: String)
    /// Forwards a request to one node's trail; the response is a ``TrailAnswer``. `takesCopies` allows reading from
    /// other nodes' copies of that trail. Commands of release 0.8.0 omit it and get no records from copies, since they
    /// would not report gaps in them.
    case ask(node: UInt64, TrailRequest, takesCopies: Bool? = true)

    static var jsonWrapperKey: String? { "audit" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        switch self {
        case .overview(let command): AuditFields(.read, AuditCapabilityAction.readAuditTrail, ["command": command])
        case .secrets, .parameters, .ask: nil
        }
    }
}

/// The response is a list of ``RegionGap``. Only for a node whose ``AuditOverview/findsRegionGaps`` is true.
struct RegionGapRequest: AdminRequestEnum {
    let question: RegionGapQuery

    static var jsonWrapperKey: String? { "auditRegionGaps" }
    var timeoutSeconds: Int { 60 }
    /// The command's ``AuditRequest/overview(command:)`` has the record.
    var auditFields: AuditFields? { nil }
}

struct AuditOverview: Codable, Sendable {
    struct Member: Codable, Sendable {
        let id: UInt64
        let isRemoved: Bool
        let anchor: AuditAnchor
        /// In milliseconds since 1970. Nil from a node before release 0.12.0, as is `removedAt`.
        let addedAt: Int64?
        var removedAt: Int64?
    }

    let region: String
    let members: [Member]
    /// False if no quorum has confirmed that these anchors are the latest.
    let isCurrent: Bool
    /// The copies that the responding nodes hold of each other's chains. Nil from a node of release 0.8.0, as is
    /// `searched`.
    let copies: [StoredChain]?
    /// The stored form of `trails`.
    let searched: [UInt64]?
    /// True if all nodes count a parameter's decryption by KMS as a read. Nil from a node before release 0.12.0.
    var countsKmsReads: Bool?
    /// Nil from a node before release 0.13.0.
    var findsRegionGaps: Bool?

    /// The trails that a cluster-wide search reads, by ``ChainID/key``.
    var trails: [UInt64] { searched ?? members.filter { !$0.isRemoved }.map(\.id) }

    func anchor(of node: UInt64) -> AuditAnchor { members.first { $0.id == node }?.anchor ?? AuditAnchor() }
}

struct SecretSummary: Codable, Sendable {
    let arn: String
    let account: String
    let name: String
    let createdAt: Int64
    /// The start of the day of the last read. The state tracks this even without an audit trail.
    let lastReadOn: Int64?
    let isDeleted: Bool
    /// Labels by version ID.
    let labels: [String: [String]]
}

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
            throw CommandFailure(answer?.error ?? "its release has no audit trail")
        }
        return value
    }
}
