internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import NIOCore
internal import Operator

/// A request from `conclave audit repair` to the local node.
enum RepairRequest: AdminRequest {
    /// The answer's body is a ``RepairScope``.
    case begin
    /// Rebuilds the file that a finding refers to. To continue, pass the previous answer's `next` as `from`. The
    /// answer's body is a ``RepairedFile``.
    case rebuild(ChainID, Verification.Finding, from: UInt64?)
    /// Accepts a loss, so that it is no longer reported: the damage that starts at `record`, or with `isOfAnchor` the
    /// anchor's loss that starts there.
    case accept(ChainID, record: UInt64, isOfAnchor: Bool, reason: String)

    static var envelope: String? { "auditRepair" }
    var timeoutSeconds: Int { 120 }

    var auditFields: AuditFields? {
        switch self {
        case .begin: nil
        case .rebuild(let chain, let finding, let start):
            AuditFields(
                .write, "RepairAuditTrail",
                ["node": "\(chain.node)", "record": "\(start ?? finding.record)", "problem": finding.problem])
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
    /// The name under which the damaged file was kept; nil if the file was missing.
    let keptAs: String?
    /// The first record of the next missing file; nil if there is none.
    let next: UInt64?
}

/// Rebuilds one audit file on this node, from its own chain or from a copy, using the intact records in that file and
/// on other nodes.
struct FileRepair {
    let copier: TrailCopier

    func answer(_ request: RepairRequest) async throws -> AdminHandler.Answer {
        switch request {
        case .begin:
            return AdminHandler.Answer(
                json: RepairScope(node: copier.ownNodeID, hasTrail: copier.trail?.isUnused == false))
        case .rebuild(let chain, let finding, let start):
            return AdminHandler.Answer(json: try await rebuild(chain, finding, from: start))
        case .accept(let chain, let record, let isOfAnchor, _):
            if let trail = try ownTrail(of: chain) {
                // Start a new file: verification stops reading a file at the damage, and it must find the acceptance
                // record.
                trail.closeNewestFile()
                let (action, damage, loss) = Verification.acceptance
                try await recordEvent(action, [isOfAnchor ? loss : damage: "\(record)"], in: trail)
                trail.requestCheck()
            } else {
                let copy = try copier.copy(of: chain)
                try await copier.copyDisk.run { try copy.accept(lossAt: record) }
                copier.scheduleCheck(chain)
            }
            return AdminHandler.Answer()
        }
    }

    /// Returns this node's trail if `chain` is its own chain, or nil if the chain is a copy.
    private func ownTrail(of chain: ChainID) throws -> Trail? {
        guard chain == ChainID(node: copier.ownNodeID) else { return nil }
        guard let trail = copier.trail else { throw TrailRequest.noTrail }
        return trail
    }

    private func recordEvent(_ action: String, _ details: KeyValuePairs<String, String?>, in trail: Trail) async throws
    {
        guard try await trail.recordEvent(AuditFields(.act, action, details).with(.ok)).get() else {
            throw CommandFailure(description: "this node cannot write its audit trail; fix that first")
        }
    }

    private func rebuild(_ chain: ChainID, _ finding: Verification.Finding, from start: UInt64?) async throws
        -> RepairedFile
    {
        let extent = try await closedExtent(of: finding, in: chain)
        let first = start ?? extent.lowerBound
        let last = start == nil ? extent.upperBound : try await end(after: start ?? 0, in: chain)
        guard first > 0, first <= last else {
            throw CommandFailure(description: "its files have changed meanwhile; run the command again")
        }
        let sources = [copier.ownNodeID] + (try await holders(of: chain, agreeingOn: first...last))
        var file: RebuiltFile?
        for source in sources where file == nil {
            guard
                let head = (try? await copier.sendAndDecode(source, .head(chain, at: first - 1)) as ChainHeadAnswer)?
                    .head
            else { continue }
            file = try await copier.read(chain) { RebuiltFile(of: $0, after: head) }
        }
        guard var file else { throw Self.noGoodCopyError(of: first) }
        try await fill(&file, through: last, of: chain, from: sources)
        let kept: String?
        if let trail = try ownTrail(of: chain) {
            kept = try await copier.ownDisk.run { [file] in try trail.install(file) }
            trail.requestCheck()
        } else {
            let copy = try copier.copy(of: chain)
            kept = try await copier.copyDisk.run { [file] in try copy.install(file) }
        }
        return RepairedFile(
            first: first, last: file.head.count, keptAs: kept, next: file.head.count < last ? file.head.count + 1 : nil)
    }

    private static func noGoodCopyError(of record: UInt64) -> CommandFailure {
        CommandFailure(description: "no node that answers has a good copy of record \(record)")
    }

    /// Returns the record range of the finding's file. Closes the file first if it is the newest, since a file must not
    /// be replaced during appends.
    private func closedExtent(of finding: Verification.Finding, in chain: ChainID) async throws -> ClosedRange<UInt64> {
        func extent() async throws -> (records: ClosedRange<UInt64>, isNewest: Bool) {
            guard let extent = try await copier.read(chain, { try $0.extent(of: finding) }) else {
                throw Self.noGoodCopyError(of: finding.record)
            }
            return extent
        }
        guard try await extent().isNewest else { return try await extent().records }
        if let trail = try ownTrail(of: chain) {
            trail.closeNewestFile()
            try await recordEvent("AuditFileClosed", ["reason": "repair"], in: trail)
        } else {
            let copy = try copier.copy(of: chain)
            try await copier.copyDisk.run { copy.closeNewestFile() }
        }
        return try await extent().records
    }

    /// Returns the last record number before the next existing file.
    private func end(after record: UInt64, in chain: ChainID) async throws -> UInt64 {
        try await copier.read(chain) { try $0.extent(of: Verification.Finding(record, ""))?.records.upperBound ?? 0 }
    }

    /// Returns the other nodes that provably hold the same chain as this node: their hash link after the damage matches
    /// the local one.
    private func holders(of chain: ChainID, agreeingOn records: ClosedRange<UInt64>) async throws -> [UInt64] {
        var holders: [UInt64] = []
        for holding in await copier.refreshHoldings() where holding.chain == chain && holding.holder != copier.ownNodeID
        {
            let record = min(records.upperBound, holding.head.count)
            guard record >= records.lowerBound, let ours = try await copier.read(chain, { try $0.head(at: record) }),
                (try? await copier.sendAndDecode(holding.holder, .head(chain, at: record)) as ChainHeadAnswer)?.head
                    == ours
            else { continue }
            holders.append(holding.holder)
        }
        return holders
    }

    private func fill(_ file: inout RebuiltFile, through last: UInt64, of chain: ChainID, from sources: [UInt64])
        async throws
    {
        var sourceIndex = 0
        var failures = 0
        while file.head.count < last {
            let next = file.head.count + 1
            let query = TrailRequest.search(AuditQuery(), from: file.head.count + 1, limit: .max)
            guard failures < sources.count else { throw Self.noGoodCopyError(of: next) }
            let page: AuditPage? = try? await copier.sendAndDecode(
                sources[sourceIndex % sources.count], .read(chain, through: last, query))
            entries: for entry in (try? page?.entries(of: chain.node)) ?? [] {
                switch file.add(entry) {
                case .added: continue
                case .hashMismatch: break entries
                case .full: return
                }
            }
            if file.head.count >= next {
                failures = 0
            } else {
                sourceIndex += 1
                failures += 1
            }
        }
    }
}
