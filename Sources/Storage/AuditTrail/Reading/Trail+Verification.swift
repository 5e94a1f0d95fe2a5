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
    /// the first lost record: one for damage in a file, one for a loss reported by an anchor. The two are separate
    /// because an intact file starts with the record number of an anchor's loss.
    package static let acceptance = (action: "AuditLossAccepted", damage: "record", loss: "lostFrom")
    private static let findingsMax = 100

    /// The chain head that the cluster has anchored.
    private let anchor: ChainHead
    /// The oldest record that still exists.
    package private(set) var first: UInt64 = 1
    package private(set) var checkedThrough: UInt64 = 0
    /// The chain head at `checkedThrough`. Nil after damage, where the next file's header is trusted.
    private var head: ChainHead? = .empty
    /// The last record that retention deleted, according to the chain's own deletion records.
    package private(set) var deletedThrough: UInt64 = 0
    package private(set) var findings: [Finding] = []
    package private(set) var isDone = false
    /// The first record of each loss that an operator has accepted. These are removed from ``findings`` when
    /// verification finishes.
    package private(set) var accepted: [UInt64]?
    /// Like ``accepted``, for losses reported by the anchor.
    package private(set) var acceptedLosses: [UInt64]?

    package init(against anchor: ChainHead) { self.anchor = anchor }

    /// Returns the anchor's losses that still need an operator: those that are not accepted, and whose records
    /// retention would not have deleted by now.
    package func unresolvedLosses(_ losses: [ClosedRange<UInt64>]) -> [ClosedRange<UInt64>] {
        losses.filter { $0.upperBound > deletedThrough && acceptedLosses?.contains($0.lowerBound) != true }
    }

    private mutating func accept(_ record: UInt64) {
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
        let oldest = files.first?.first ?? end.count + 1
        if oldest - 1 > checkedThrough {
            first = oldest
            checkedThrough = oldest - 1
            head = nil
        }
        for file in files where file.last > checkedThrough {
            try check(file, in: directory)
            if .now > deadline, file.last < end.count { return }
        }
        let expected = acceptedInCopy == nil ? deletedThrough + 1 : chain.first
        if first > expected {
            addFinding(
                expected, "the records from here through \(first - 1) are gone, and their deletion was not recorded")
        }
        first = max(first, chain.first)
        if acceptedInCopy == nil, anchor.count > end.count {
            addFinding(end.count + 1, "the records from here through \(anchor.count) are gone")
        }
        if let head, head != end {
            addFinding(end.count, "this record or an earlier one was rewritten, with the cluster's keys")
        }
        for record in acceptedInCopy ?? [] where record >= chain.first { accept(record) }
        findings.removeAll { [accepted] in accepted?.contains($0.record) == true }
        isDone = true
    }

    private mutating func check(_ file: TrailFile, in directory: TrailDirectory) throws {
        let isPacked = directory.packedByteCount(of: file) != nil
        let content = try directory.content(of: file)
        let before = head.take()
        checkedThrough = file.last
        let name = directory.name(of: file)
        guard let start = content.start else {
            return addFinding(file.first, "its file cannot be read", in: name, uncheckedThrough: file.last)
        }
        guard start == before ?? start else {
            return addFinding(
                file.first, "its file does not follow from the one before", in: name, uncheckedThrough: file.last)
        }
        let reached = content.verifyLinks(from: start, directory.key) { frame in
            if frame.head.count == anchor.count, frame.head != anchor {
                addFinding(anchor.count, "this record or an earlier one does not match the cluster's anchor", in: name)
            }
            guard let action = frame.fields[.action] else { return }
            if action.equals(Retention.action) {
                deletedThrough = max(deletedThrough, frame.number(inDetail: Retention.detail) ?? 0)
            }
            guard action.equals(Self.acceptance.action) else { return }
            if let record = frame.number(inDetail: Self.acceptance.damage) { accept(record) }
            if let record = frame.number(inDetail: Self.acceptance.loss) {
                acceptedLosses = (acceptedLosses ?? []) + [record]
            }
        }
        guard reached.count == file.last else {
            // A file's range extends to the next existing file, so the records may belong to a file that is missing.
            let next = TrailFile(first: reached.count + 1, last: file.last)
            let lastWhole = content.withFrames { $0.last?.head.count ?? 0 }
            let hasMore =
                max(lastWhole, content.withReadableFrames(directory.key) { frames, _ in frames.last?.head.count ?? 0 })
                > reached.count
            if !hasMore, try directory.summary(of: file)?.describes(content, directory.key) == true {
                return addFinding(
                    next.first, "its file is missing", in: directory.name(of: next), uncheckedThrough: file.last)
            }
            let problem =
                hasMore
                ? "it was changed, moved or removed"
                : "its file is truncated or corrupt from here on, or the next one is missing"
            return addFinding(next.first, problem, in: name, uncheckedThrough: file.last)
        }
        head = reached
        if try directory.summary(of: file).map({ !$0.describes(content, directory.key) }) ?? isPacked {
            addFinding(file.first, "the index of its file was changed", in: name)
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
    package func loss(against anchor: ChainHead) throws -> ClosedRange<UInt64>? {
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
        query.require(Verification.acceptance.action, in: .action)
        var losses = Set(lossesAcceptedInCopy)
        for file in try files() where try directory.summary(of: file).map(query.mayMatch) ?? true {
            try directory.content(of: file).withReadableFrames(directory.key) { frames, _ in
                for frame in frames where query.matches(frame) && frame.isAuthentic(directory.key) {
                    if let record = frame.number(inDetail: Verification.acceptance.damage) { losses.insert(record) }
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
