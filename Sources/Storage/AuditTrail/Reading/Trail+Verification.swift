package import AuditRecords
internal import Synchronization

/// How far the check of a node's chain has come, and what it has found.
package struct Verification: Codable, Sendable {
    package struct Finding: Equatable, Codable, Sendable {
        /// The first one that is not as it was written.
        package let record: UInt64
        package let problem: String
        /// The name of the file that is bad or missing, if that is known.
        package fileprivate(set) var file: String?
        /// The last record of that file, if the check could not go on to it.
        package fileprivate(set) var uncheckedThrough: UInt64?

        package init(_ record: UInt64, _ problem: String) { (self.record, self.problem) = (record, problem) }
    }

    /// The act by which an operator accepts that records are lost for good, and its detail with the first of them: of damage in a file, or
    /// of an anchor's loss. Those are two things, because a good file begins with the number of such a loss.
    package static let acceptance = (action: "AuditLossAccepted", damage: "record", loss: "lostFrom")
    private static let findingsMax = 100

    /// What the cluster knows of the chain.
    private let anchor: ChainHead
    /// The oldest record that is there.
    package private(set) var first: UInt64 = 1
    package private(set) var checkedThrough: UInt64 = 0
    /// There; nil behind damage, where the next file is taken at its word.
    private var head: ChainHead? = .empty
    /// As records of the chain say.
    package private(set) var deletedThrough: UInt64 = 0
    package private(set) var findings: [Finding] = []
    package private(set) var isDone = false
    /// The first records of the losses that an operator has accepted. They are no ``findings`` once the check is done.
    package private(set) var accepted: [UInt64]?
    /// The same for the losses of the anchor.
    package private(set) var acceptedLosses: [UInt64]?

    package init(against anchor: ChainHead) { self.anchor = anchor }

    /// Those of an anchor's losses that still need the operator: neither accepted, nor of records that would be deleted by now.
    package func openLosses(_ losses: [ClosedRange<UInt64>]) -> [ClosedRange<UInt64>] {
        losses.filter { $0.upperBound > deletedThrough && acceptedLosses?.contains($0.lowerBound) != true }
    }

    private mutating func accept(_ record: UInt64) {
        if accepted?.contains(record) != true { accepted = (accepted ?? []) + [record] }
    }

    private mutating func find(_ record: UInt64, _ problem: String, in file: String? = nil, uncheckedThrough last: UInt64 = 0) {
        guard findings.count < Self.findingsMax, !findings.contains(where: { $0.record == record }) else { return }
        var finding = Finding(record, problem)
        (finding.file, finding.uncheckedThrough) = (file, last > record ? last : nil)
        findings.append(finding)
    }

    /// - Parameter acceptedInCopy: Nil for a node's own chain. A copy may begin later than the chain, and end before the anchor.
    mutating func advance(in chain: ChainReader, acceptedInCopy: [UInt64]? = nil) throws {
        let deadline = ContinuousClock.now + ChainReader.stepDuration
        let (directory, end, files) = (chain.directory, chain.head, try chain.files())
        let oldest = files.first?.first ?? end.count + 1
        if oldest - 1 > checkedThrough { (first, checkedThrough, head) = (oldest, oldest - 1, nil) }
        for file in files where file.last > checkedThrough {
            try check(file, in: directory)
            if .now > deadline, file.last < end.count { return }
        }
        let expected = acceptedInCopy == nil ? deletedThrough + 1 : chain.first
        if first > expected { find(expected, "the records from here through \(first - 1) are gone, and no record tells of their deletion") }
        first = max(first, chain.first)
        if acceptedInCopy == nil, anchor.count > end.count { find(end.count + 1, "the records from here through \(anchor.count) are gone") }
        if let head, head != end { find(end.count, "this record or an earlier one was rewritten, with the cluster's keys") }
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
        guard let start = content.start else { return find(file.first, "its file cannot be read", in: name, uncheckedThrough: file.last) }
        guard start == before ?? start else {
            return find(file.first, "its file does not follow from the one before", in: name, uncheckedThrough: file.last)
        }
        let reached = content.follow(from: start, directory.key) { frame in
            if frame.head.count == anchor.count, frame.head != anchor {
                find(anchor.count, "this record or an earlier one is not what the cluster knows", in: name)
            }
            guard let action = frame.fields[.action] else { return }
            func number(_ name: String) -> UInt64? {
                frame.fields[.detail].flatMap { $0.text.hasPrefix(name) ? UInt64($0.text.dropFirst(name.count + 1)) : nil }
            }
            if action.equals(Retention.action) { deletedThrough = max(deletedThrough, number(Retention.detail) ?? 0) }
            guard action.equals(Self.acceptance.action) else { return }
            if let record = number(Self.acceptance.damage) { accept(record) }
            if let record = number(Self.acceptance.loss) { acceptedLosses = (acceptedLosses ?? []) + [record] }
        }
        guard reached.count == file.last else {
            // A file seems to reach to the next one that is there.
            let next = TrailFile(first: reached.count + 1, last: file.last)
            let lastWhole = content.withFrames { $0.last?.head.count ?? 0 }
            let hasMore = max(lastWhole, content.withReadableFrames(directory.key) { frames, _ in frames.last?.head.count ?? 0 }) > reached.count
            if !hasMore, try directory.summary(of: file)?.describes(content, directory.key) == true {
                return find(next.first, "its file is missing", in: directory.name(of: next), uncheckedThrough: file.last)
            }
            let problem = hasMore ? "it was changed, moved or removed" : "its file is truncated or corrupt from here on, or the next one is missing"
            return find(next.first, problem, in: name, uncheckedThrough: file.last)
        }
        head = reached
        if try directory.summary(of: file).map({ !$0.describes(content, directory.key) }) ?? isPacked {
            find(file.first, "the index of its file was changed", in: name)
        }
    }
}

extension Trail {
    /// One step.
    package func verify(_ verification: Verification) throws -> Verification {
        var verification = verification
        try deletion.withLock { _ in try verification.advance(in: reader) }
        damage.noteAccepted(lossesAt: verification.accepted ?? [])
        return verification
    }

    /// The records that the cluster knows of by `anchor`, and that this process has not found. Nil if its chain goes on from there.
    package func loss(against anchor: ChainHead) throws -> ClosedRange<UInt64>? {
        if anchor == .empty { return nil }
        return try reader.head(at: anchor.count) == anchor ? nil : min(opening.count + 1, anchor.count)...anchor.count
    }
}
