/// The progress of verifying a running log. It goes in short steps, so that writes need not wait for it.
package struct LogVerification: Sendable {
    package fileprivate(set) var isFinished = false
    /// The name of a file that a start would find damaged, missing or out of place.
    package fileprivate(set) var damagedFile: String?

    /// The sequences of the segments that remain; nil before the first step.
    fileprivate var sequences: [UInt64]?
    /// The next record of the first of them; nil before its header is verified.
    fileprivate var next: (offset: Int, chain: UInt32)?

    package init() {}
}

extension WriteAheadLog {
    /// Several times the largest entry.
    private static var verificationStepByteCount: Int { 1 << 20 }

    /// Takes the next step of a verification.
    package func advance(_ previous: LogVerification) throws(LogFault) -> LogVerification {
        if let fault { throw fault }
        var verification = previous
        guard let sequence = verification.sequences?.first else {
            let names = ((try? directory.names()) ?? []).filter { SegmentHeader.sequence(inName: $0) != nil }
            verification.damagedFile = Set(names).symmetricDifference(segments.map(\.name)).min()
            verification.sequences = segments.map(\.sequence)
            verification.isFinished = verification.damagedFile != nil
            return verification
        }
        do throws(DamagedSegment) {
            // A compaction may have dropped the segment since the last step.
            let position = segments.firstIndex { $0.sequence == sequence }
            verification.next = try position.flatMap { position throws(DamagedSegment) in
                try verifyRecords(ofSegmentAt: position, from: previous.next)
            }
            if verification.next == nil { verification.sequences?.removeFirst() }
        } catch {
            verification.damagedFile = error.name
        }
        verification.isFinished = verification.damagedFile != nil || verification.sequences == []
        return verification
    }

    private struct DamagedSegment: Error {
        let name: String
    }

    /// - Returns: Where to continue; nil at the end of the segment.
    private func verifyRecords(ofSegmentAt position: Int, from next: (offset: Int, chain: UInt32)?)
        throws(DamagedSegment) -> (offset: Int, chain: UInt32)?
    {
        let segment = segments[position]
        guard let next else {
            segment.file.dropCache()
            return (SegmentHeader.byteCount, try storedHeader(of: segment).chain)
        }
        let end = position + 1 < segments.count ? try storedHeader(of: segments[position + 1]).previousEnd : bufferStart
        guard next.offset < end else { return nil }
        let bytes = try storedBytes(of: segment, next.offset..<min(end, next.offset + Self.verificationStepByteCount))
        var (count, chain) = (0, next.chain)
        bytes.withUnsafeBytes { bytes in
            while let record = Record.read(
                at: count, in: bytes, nonce: segment.nonce, startingAt: next.offset, settings),
                record.follows(chain, at: count, in: bytes, nonce: segment.nonce)
            {
                count += record.byteCount
                chain = record.chain
            }
        }
        guard count > 0 else { throw DamagedSegment(name: segment.name) }
        return next.offset + count < end ? (next.offset + count, chain) : nil
    }

    private func storedHeader(of segment: Segment) throws(DamagedSegment) -> SegmentHeader {
        let bytes = try storedBytes(of: segment, 0..<SegmentHeader.byteCount)
        guard case .header(let header) = bytes.withUnsafeBytes(SegmentHeader.read), header.nonce == segment.nonce else {
            throw DamagedSegment(name: segment.name)
        }
        return header
    }

    /// Opens the file by its name, as a start would, since it may have been replaced.
    private func storedBytes(of segment: Segment, _ range: Range<Int>) throws(DamagedSegment) -> [UInt8] {
        guard let file = try? directory.open(segment.name), file.byteCount == segment.file.byteCount,
            let bytes = try? file.read(at: range.lowerBound, byteCount: range.count)
        else { throw DamagedSegment(name: segment.name) }
        return bytes
    }
}
