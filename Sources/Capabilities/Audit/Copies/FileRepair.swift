internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import NIOCore
internal import Operator

struct RepairedFile: Codable {
    /// `first` and `last` are the numbers of the file's first and last records.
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

    func accept(lossAt record: UInt64, of chain: ChainID, isOfAnchor: Bool) async throws {
        if let trail = try localTrail(of: chain) {
            // Start a new file: verification stops reading a file at the damage, and it must find the acceptance
            // record.
            trail.closeNewestFile()
            let (action, damageKey, lossKey) = Verification.acceptanceEvent
            try await recordEvent(action, [isOfAnchor ? lossKey : damageKey: "\(record)"], in: trail)
            trail.requestCheck()
        } else {
            let copy = try copier.copy(of: chain)
            try await copier.copyWriteLimiter.run { try copy.accept(lossAt: record) }
            copier.scheduleCheck(chain)
        }
    }

    /// Returns this node's trail if `chain` is its own chain, or nil if the chain is a copy.
    private func localTrail(of chain: ChainID) throws -> Trail? {
        guard chain == ChainID(node: copier.localNodeID) else { return nil }
        guard let trail = copier.trail else { throw TrailRequest.noTrailError }
        return trail
    }

    private func recordEvent(_ action: some AuditAction, _ details: KeyValuePairs<String, String?>, in trail: Trail)
        async throws
    {
        guard try await trail.recordEvent(AuditFields(.act, action, details).with(.ok)).get() else {
            throw CommandFailure("this node cannot write its audit trail; fix that first")
        }
    }

    func rebuild(_ chain: ChainID, _ finding: Verification.Finding, from start: UInt64?) async throws
        -> RepairedFile
    {
        let extent = try await closeAndGetExtent(of: finding, in: chain)
        let firstRecord = start ?? extent.lowerBound
        let lastRecord = start == nil ? extent.upperBound : try await lastMissingRecord(after: start ?? 0, in: chain)
        guard firstRecord > 0, firstRecord <= lastRecord else {
            throw CommandFailure("its files have changed meanwhile; run the command again")
        }
        let sources = [copier.localNodeID] + (try await holders(of: chain, agreeingOn: firstRecord...lastRecord))
        var file: RebuiltFile?
        for source in sources where file == nil {
            guard
                let head =
                    (try? await copier.sendAndDecode(source, .head(chain, at: firstRecord - 1)) as ChainHeadAnswer)?
                    .head
            else { continue }
            file = try await copier.read(chain) { RebuiltFile(of: $0, after: head) }
        }
        guard var file else { throw Self.noGoodCopyError(of: firstRecord) }
        try await fill(&file, through: lastRecord, of: chain, from: sources)
        let damagedFileName: String?
        if let trail = try localTrail(of: chain) {
            damagedFileName = try await copier.trailDiskLimiter.run { [file] in try trail.install(file) }
            trail.requestCheck()
        } else {
            let copy = try copier.copy(of: chain)
            damagedFileName = try await copier.copyWriteLimiter.run { [file] in try copy.install(file) }
        }
        return RepairedFile(
            first: firstRecord, last: file.head.count, keptAs: damagedFileName,
            next: file.head.count < lastRecord ? file.head.count + 1 : nil)
    }

    private static func noGoodCopyError(of record: UInt64) -> CommandFailure {
        CommandFailure("no node that answers has a good copy of record \(record)")
    }

    /// Returns the record range of the finding's file. Closes the file first if it is the newest, since a file must not
    /// be replaced during appends.
    private func closeAndGetExtent(of finding: Verification.Finding, in chain: ChainID) async throws -> ClosedRange<
        UInt64
    > {
        func extent() async throws -> (records: ClosedRange<UInt64>, isNewest: Bool) {
            guard let extent = try await copier.read(chain, { try $0.recordsToRewrite(of: finding) }) else {
                throw Self.noGoodCopyError(of: finding.record)
            }
            return extent
        }
        guard try await extent().isNewest else { return try await extent().records }
        if let trail = try localTrail(of: chain) {
            trail.closeNewestFile()
            try await recordEvent(AuditCapabilityAction.auditFileClosed, ["reason": "repair"], in: trail)
        } else {
            let copy = try copier.copy(of: chain)
            try await copier.copyWriteLimiter.run { copy.closeNewestFile() }
        }
        return try await extent().records
    }

    /// Returns the last record number before the next existing file.
    private func lastMissingRecord(after record: UInt64, in chain: ChainID) async throws -> UInt64 {
        try await copier.read(chain) {
            try $0.recordsToRewrite(of: Verification.Finding(record, ""))?.records.upperBound ?? 0
        }
    }

    /// Returns the other nodes that provably hold the same chain as this node: their chain hash after the damage
    /// matches the local one.
    private func holders(of chain: ChainID, agreeingOn records: ClosedRange<UInt64>) async throws -> [UInt64] {
        var holders: [UInt64] = []
        for storedChain in await copier.refreshKnownChains()
        where storedChain.chain == chain && storedChain.holder != copier.localNodeID {
            let record = min(records.upperBound, storedChain.head.count)
            guard record >= records.lowerBound,
                let localHead = try await copier.read(chain, { try $0.head(at: record) }),
                (try? await copier.sendAndDecode(storedChain.holder, .head(chain, at: record)) as ChainHeadAnswer)?.head
                    == localHead
            else { continue }
            holders.append(storedChain.holder)
        }
        return holders
    }

    private func fill(_ file: inout RebuiltFile, through lastRecord: UInt64, of chain: ChainID, from sources: [UInt64])
        async throws
    {
        var sourceIndex = 0
        var failureCount = 0
        while file.head.count < lastRecord {
            let nextRecord = file.head.count + 1
            let query = TrailRequest.search(AuditQuery(), from: file.head.count + 1, limit: .max)
            guard failureCount < sources.count else { throw Self.noGoodCopyError(of: nextRecord) }
            let page: AuditPage? = try? await copier.sendAndDecode(
                sources[sourceIndex % sources.count], .read(chain, through: lastRecord, query))
            entries: for entry in (try? page?.entries(of: chain.node)) ?? [] {
                switch file.add(entry) {
                case .added: continue
                case .hashMismatch: break entries
                case .full: return
                }
            }
            if file.head.count >= nextRecord {
                failureCount = 0
            } else {
                sourceIndex += 1
                failureCount += 1
            }
        }
    }
}
