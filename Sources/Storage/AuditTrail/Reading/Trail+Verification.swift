package import AuditRecords
internal import Synchronization

/// The progress and findings of the verification of a node's chain.
package struct Verification: Codable, Sendable {
    package struct Finding: Equatable, Codable, Sendable {
        /// The first record that fails verification.
        package let record: UInt64
        package let problem: String
        /// The name of the file that is bad or missing, if that is known.
        package fileprivate(set) var file: String?
        /// The last record of that file, if verification could not reach it.
        package fileprivate(set) var uncheckedThrough: UInt64?

        package init(_ record: UInt64, _ problem: String) {
            self.record = record
            self.problem = problem
        }
    }

    /// The system event by which an operator accepts that records are permanently lost, and the detail names that carry
    /// the first lost record: one for damage in a file, one for records that an anchor covers but the node no longer
    /// has. The two are separate because an intact file starts with the number of the first such missing record.
    package static let acceptanceEvent = (
        action: TrailAuditAction.auditLossAccepted, damage: "record", loss: "lostFrom"
    )
    private static let findingsMax = 100

    /// The chain head that the cluster has anchored.
    private let anchor: ChainHead
    /// The oldest record that still exists.
    package private(set) var first: UInt64 = 1
    /// The number of the last record that was checked.
    package private(set) var checkedThrough: UInt64 = 0
    /// The chain head at `checkedThrough`. Nil after damage, where the next file's header is trusted.
    private var head: ChainHead? = .empty
    /// The last record that retention deleted, according to the chain's own deletion records.
    package private(set) var deletedThrough: UInt64 = 0
    package private(set) var findings: [Finding] = []
    package private(set) var isDone = false
    /// The first record of each damaged range that an operator has accepted as lost. These are removed from
    /// ``findings`` when verification finishes.
    package private(set) var accepted: [UInt64]?
    /// Like ``accepted``, for records that an anchor covered but the node no longer has.
    package private(set) var acceptedLosses: [UInt64]?

    package init(against anchor: ChainHead) { self.anchor = anchor }

    /// Of the ranges of anchored records that the node no longer has, returns those that still need an operator: those
    /// that are not accepted as lost, and whose records retention would not have deleted by now.
    package func unresolvedLosses(_ losses: [ClosedRange<UInt64>]) -> [ClosedRange<UInt64>] {
        losses.filter { $0.upperBound > deletedThrough && acceptedLosses?.contains($0.lowerBound) != true }
    }

    private mutating func recordAcceptedLoss(_ record: UInt64) {
        if accepted?.contains(record) != true { accepted = (accepted ?? []) + [record] }
    }

    private mutating func addFinding(
        _ record: UInt64, _ problem: String, in file: String? = nil, uncheckedThrough last: UInt64 = 0
    ) {
        guard findings.count < Self.findingsMax, !findings.contains(where: { $0.record == record }) else { return }
        var finding = Finding(record, problem)
        finding.file = file
        finding.uncheckedThrough = last > record ? last : nil
        findings.append(finding)
    }

    /// - Parameter acceptedInCopy: The losses accepted in a copy, or nil for a node's own chain. A copy may start later
    ///   than the chain and end before the anchor.
    mutating func advance(in chain: ChainReader, acceptedInCopy: [UInt64]? = nil) throws {
        let deadline = ContinuousClock.now + ChainReader.stepDuration
        let directory = chain.directory
        let end = chain.head
        let files = try chain.files()
        let oldest = files.first?.firstRecord ?? end.count + 1
        if oldest - 1 > checkedThrough {
            first = oldest
            checkedThrough = oldest - 1
            head = nil
        }
        for file in files where file.lastRecord > checkedThrough {
            try check(file, in: directory)
            if .now > deadline, file.lastRecord < end.count { return }
        }
        let expectedFirstRecord = acceptedInCopy == nil ? deletedThrough + 1 : chain.firstRecord
        if first > expectedFirstRecord {
            addFinding(
                expectedFirstRecord,
                "the records from here through \(first - 1) are gone, and their deletion was not recorded")
        }
        first = max(first, chain.firstRecord)
        if acceptedInCopy == nil, anchor.count > end.count {
            addFinding(end.count + 1, "the records from here through \(anchor.count) are gone")
        }
        if let head, head != end {
            addFinding(end.count, "this record or an earlier one was rewritten, with the cluster's keys")
        }
        for record in acceptedInCopy ?? [] where record >= chain.firstRecord { recordAcceptedLoss(record) }
        findings.removeAll { [accepted] in accepted?.contains($0.record) == true }
        isDone = true
    }

    private mutating func check(_ file: TrailFile, in directory: TrailDirectory) throws {
        let isCompressed = directory.compressedByteCount(of: file) != nil
        let content = try directory.content(of: file)
        let previousHead = head.take()
        checkedThrough = file.lastRecord
        let name = directory.name(of: file)
        guard let start = content.startHead else {
            return addFinding(file.firstRecord, "its file cannot be read", in: name, uncheckedThrough: file.lastRecord)
        }
        guard start == previousHead ?? start else {
            return addFinding(
                file.firstRecord, "its file does not follow from the one before", in: name,
                uncheckedThrough: file.lastRecord)
        }
        let verifiedHead = content.verifyChainHashes(from: start, directory.key) { frame in
            if frame.head.count == anchor.count, frame.head != anchor {
                addFinding(anchor.count, "this record or an earlier one does not match the cluster's anchor", in: name)
            }
            guard let action = frame.fields[.action] else { return }
            if action.equals(TrailAuditAction.auditRecordsDeleted.rawValue) {
                deletedThrough = max(deletedThrough, frame.number(inDetail: Retention.lastDeletedDetail) ?? 0)
            }
            guard action.equals(Self.acceptanceEvent.action.rawValue) else { return }
            if let record = frame.number(inDetail: Self.acceptanceEvent.damage) { recordAcceptedLoss(record) }
            if let record = frame.number(inDetail: Self.acceptanceEvent.loss) {
                acceptedLosses = (acceptedLosses ?? []) + [record]
            }
        }
        guard verifiedHead.count == file.lastRecord else {
            // A file's range extends to the next existing file, so the records may belong to a file that is missing.
            let unverifiedRange = TrailFile(firstRecord: verifiedHead.count + 1, lastRecord: file.lastRecord)
            let lastCompleteRecord = content.withFrames { $0.last?.head.count ?? 0 }
            let hasLaterRecords =
                max(
                    lastCompleteRecord,
                    content.withReadableFrames(directory.key) { frames, _ in frames.last?.head.count ?? 0 })
                > verifiedHead.count
            if !hasLaterRecords, try directory.summary(of: file)?.describes(content, directory.key) == true {
                return addFinding(
                    unverifiedRange.firstRecord, "its file is missing", in: directory.name(of: unverifiedRange),
                    uncheckedThrough: file.lastRecord)
            }
            let problem =
                hasLaterRecords
                ? "it was changed, moved or removed"
                : "its file is truncated or corrupt from here on, or the next one is missing"
            return addFinding(unverifiedRange.firstRecord, problem, in: name, uncheckedThrough: file.lastRecord)
        }
        head = verifiedHead
        if try directory.summary(of: file).map({ !$0.describes(content, directory.key) }) ?? isCompressed {
            addFinding(file.firstRecord, "the index of its file was changed", in: name)
        }
    }
}

extension Trail {
    /// Runs one step of a verification.
    package func verify(_ verification: Verification) throws -> Verification {
        var verification = verification
        try deletionLock.withLock { _ in try verification.advance(in: reader) }
        return verification
    }

    /// Returns the range of records that `anchor` covers but this process did not find. Nil if the local chain contains
    /// the anchor.
    package func missingRecords(against anchor: ChainHead) throws -> ClosedRange<UInt64>? {
        if anchor == .empty { return nil }
        return try reader.head(at: anchor.count) == anchor ? nil : min(atStartup.count + 1, anchor.count)...anchor.count
    }
}

extension ChainReader {
    /// The first record of each loss that an operator has accepted. A loss extends to the end of its file.
    ///
    /// The chain itself records the acceptance, so it also holds for copies that were made later.
    func acceptedLosses() throws -> Set<UInt64> {
        var query = AuditQuery()
        query.require(Verification.acceptanceEvent.action.rawValue, in: .action)
        var losses = Set(lossesAcceptedInCopy)
        for file in try files() where try directory.summary(of: file).map(query.mayMatch) ?? true {
            try directory.content(of: file).withReadableFrames(directory.key) { frames, _ in
                for frame in frames where query.matches(frame) && frame.isAuthentic(directory.key) {
                    if let record = frame.number(inDetail: Verification.acceptanceEvent.damage) {
                        losses.insert(record)
                    }
                }
            }
        }
        return losses
    }
}

extension RecordFrame {
    /// Returns N if the record's detail is `name=N`.
    fileprivate func number(inDetail name: String) -> UInt64? {
        fields[.detail].flatMap { $0.text.hasPrefix(name) ? UInt64($0.text.dropFirst(name.count + 1)) : nil }
    }
}
