internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import NIOCore
internal import Operator

/// What `conclave audit repair` asks of the node on its machine.
enum RepairRequest: AdminRequest {
    /// The body is a ``RepairScope``.
    case begin
    /// Writes again the file of a finding; `from` goes on with an earlier answer. The body is a ``RepairedFile``.
    case rebuild(ChainID, Verification.Finding, from: UInt64?)
    /// Damage that begins with this record is no finding from now on; or the anchor's loss that begins with it.
    case accept(ChainID, record: UInt64, isOfAnchor: Bool, reason: String)

    static var envelope: String? { "auditRepair" }
    var patienceSeconds: Int { 120 }

    var auditFields: AuditFields? {
        switch self {
        case .begin: nil
        case .rebuild(let chain, let finding, let start):
            AuditFields(.write, "RepairAuditTrail", ["node": "\(chain.node)", "record": "\(start ?? finding.record)", "problem": finding.problem])
        case .accept(let chain, let record, _, let reason):
            AuditFields(.write, "AcceptAuditLoss", ["node": "\(chain.node)", "record": "\(record)", "reason": reason])
        }
    }
}

struct RepairScope: Codable {
    let node: UInt64
    let hasTrail: Bool
}

struct RepairedFile: Codable {
    let first: UInt64
    let last: UInt64
    /// The name of the damaged file; nil if it was missing.
    let keptAs: String?
    /// The first record of the next file that is missing.
    let next: UInt64?
}

/// Restores one of this node's files, of its own chain or of a copy, from the good records in it and on the other nodes.
struct FileRepair {
    let copier: TrailCopier

    func answer(_ request: RepairRequest) async throws -> AdminHandler.Answer {
        switch request {
        case .begin: return AdminHandler.Answer(json: RepairScope(node: copier.own, hasTrail: copier.trail?.isUnused == false))
        case .rebuild(let chain, let finding, let start): return AdminHandler.Answer(json: try await rebuild(chain, finding, from: start))
        case .accept(let chain, let record, let isOfAnchor, _):
            if let trail = try trail(of: chain) {
                // A check does not read on in a damaged file, and must find this record.
                trail.closeNewestFile()
                let (action, damage, loss) = Verification.acceptance
                try await note(action, [isOfAnchor ? loss : damage: "\(record)"], in: trail)
                if !isOfAnchor { trail.damage.noteAccepted(lossesAt: [record]) }
                trail.askForCheck()
            } else {
                let copy = try copier.copy(of: chain)
                try await copier.copyDisk.run { try copy.accept(lossAt: record) }
                copier.suspect(chain)
            }
            return AdminHandler.Answer()
        }
    }

    /// Nil for a copy.
    private func trail(of chain: ChainID) throws -> Trail? {
        guard chain == ChainID(node: copier.own) else { return nil }
        guard let trail = copier.trail else { throw TrailQuestion.noTrail }
        return trail
    }

    private func note(_ action: String, _ details: KeyValuePairs<String, String?>, in trail: Trail) async throws {
        guard try await trail.note(AuditFields(.act, action, details).with(.ok)).get() else {
            throw CommandFailure(description: "this node cannot write its audit trail; fix that first")
        }
    }

    private func rebuild(_ chain: ChainID, _ finding: Verification.Finding, from start: UInt64?) async throws -> RepairedFile {
        let extent = try await closedExtent(of: finding, in: chain)
        let (first, last) = (start ?? extent.lowerBound, start == nil ? extent.upperBound : try await end(after: start ?? 0, in: chain))
        guard first > 0, first <= last else { throw CommandFailure(description: "its files have changed meanwhile; run the command again") }
        let sources = [copier.own] + (try await holders(of: chain, agreeingOn: first...last))
        var file: RebuiltFile?
        for source in sources where file == nil {
            guard let head = (try? await copier.ask(source, .head(chain, at: first - 1)) as KnownHead)?.head else { continue }
            file = try await copier.read(chain) { RebuiltFile(of: $0, after: head) }
        }
        guard var file else { throw Self.lack(of: first) }
        try await fill(&file, through: last, of: chain, from: sources)
        let kept: String?
        if let trail = try trail(of: chain) {
            kept = try await copier.ownDisk.run { [file] in try trail.install(file) }
            trail.askForCheck()
        } else {
            let copy = try copier.copy(of: chain)
            kept = try await copier.copyDisk.run { [file] in try copy.install(file) }
        }
        return RepairedFile(first: first, last: file.head.count, keptAs: kept, next: file.head.count < last ? file.head.count + 1 : nil)
    }

    private static func lack(of record: UInt64) -> CommandFailure {
        CommandFailure(description: "no node that answers has a good copy of record \(record)")
    }

    /// No file is replaced while records are added to it.
    private func closedExtent(of finding: Verification.Finding, in chain: ChainID) async throws -> ClosedRange<UInt64> {
        func extent() async throws -> (records: ClosedRange<UInt64>, isNewest: Bool) {
            guard let extent = try await copier.read(chain, { try $0.extent(of: finding) }) else { throw Self.lack(of: finding.record) }
            return extent
        }
        guard try await extent().isNewest else { return try await extent().records }
        if let trail = try trail(of: chain) {
            trail.closeNewestFile()
            try await note("AuditFileClosed", ["reason": "repair"], in: trail)
        } else {
            let copy = try copier.copy(of: chain)
            try await copier.copyDisk.run { copy.closeNewestFile() }
        }
        return try await extent().records
    }

    /// The last record before the next file that is there.
    private func end(after record: UInt64, in chain: ChainID) async throws -> UInt64 {
        try await copier.read(chain) { try $0.extent(of: Verification.Finding(record, ""))?.records.upperBound ?? 0 }
    }

    /// The other nodes whose chain is proved to be this node's: they have the same link behind the damage.
    private func holders(of chain: ChainID, agreeingOn records: ClosedRange<UInt64>) async throws -> [UInt64] {
        var holders: [UInt64] = []
        for holding in await copier.askHoldings() where holding.chain == chain && holding.holder != copier.own {
            let record = min(records.upperBound, holding.head.count)
            guard record >= records.lowerBound, let ours = try await copier.read(chain, { try $0.head(at: record) }),
                (try? await copier.ask(holding.holder, .head(chain, at: record)) as KnownHead)?.head == ours
            else { continue }
            holders.append(holding.holder)
        }
        return holders
    }

    private func fill(_ file: inout RebuiltFile, through last: UInt64, of chain: ChainID, from sources: [UInt64]) async throws {
        var (turn, failures) = (0, 0)
        while file.head.count < last {
            let (next, question) = (file.head.count + 1, TrailQuestion.search(AuditQuery(), from: file.head.count + 1, limit: .max))
            guard failures < sources.count else { throw Self.lack(of: next) }
            let page: AuditPage? = try? await copier.ask(sources[turn % sources.count], .read(chain, through: last, question))
            entries: for entry in (try? page?.entries(of: chain.node)) ?? [] {
                switch file.add(entry) {
                case .added: continue
                case .foreign: break entries
                case .full: return
                }
            }
            if file.head.count >= next { failures = 0 } else { (turn, failures) = (turn + 1, failures + 1) }
        }
    }
}
