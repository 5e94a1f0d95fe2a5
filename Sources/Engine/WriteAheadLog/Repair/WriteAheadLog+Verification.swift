/// The progress of verifying a running log. It goes in short steps, so that writes need not wait for it.
package struct LogVerification: Sendable {
    package fileprivate(set) var isFinished = false
    /// The name of a file that a start would find damaged, missing or out of place.
    package fileprivate(set) var damagedFile: String?

    /// The sequences of the segments that remain; nil before the first step.
    fileprivate var sequences: [UInt64]?
    /// What to verify next in the first of them.
    fileprivate var next = Part.header

    fileprivate enum Part {
        case header
        case records(offset: Int, chain: UInt32)
        /// A start reads the unused space too.
        case unused(offset: Int)
    }

    package init() {}
}

extension WriteAheadLog {
    /// Several times the largest entry.
    private static var verificationStepByteCount: Int { 1 << 20 }

    /// Takes the next step of a verification.
    ///
    /// - Throws: A fault that says nothing about the files' content, such as a lack of descriptors.
    package func advance(_ previous: LogVerification) throws -> LogVerification {
        if let fault { throw fault }
        var verification = previous
        if let sequence = verification.sequences?.first {
            do {
                // A compaction may have dropped the segment since the last step.
                let position = segments.firstIndex { $0.sequence == sequence }
                let next = try position.flatMap { try verify(previous.next, ofSegmentAt: $0) }
                verification.next = next ?? .header
                if next == nil { verification.sequences?.removeFirst() }
            } catch let damage as DamagedSegment {
                verification.damagedFile = damage.name
            }
        } else {
            let names = try directory.names().filter { SegmentHeader.sequence(inName: $0) != nil }
            verification.damagedFile = Set(names).symmetricDifference(segments.map(\.name)).min()
            verification.sequences = segments.map(\.sequence)
        }
        verification.isFinished = verification.damagedFile != nil || verification.sequences == []
        return verification
    }

    private struct DamagedSegment: Error {
        let name: String
    }

    /// - Returns: Where to continue; nil at the end of the segment.
    private func verify(_ part: LogVerification.Part, ofSegmentAt position: Int) throws -> LogVerification.Part? {
        let segment = segments[position]
        switch part {
        case .header:
            segment.file.dropCache()
            return .records(offset: SegmentHeader.byteCount, chain: try storedHeader(of: segment).chain)
        case .records(let offset, var chain):
            let isNewest = position == segments.count - 1
            let end = isNewest ? bufferStart : try storedHeader(of: segments[position + 1]).previousEnd
            let bytes = try storedBytes(of: segment, (offset..<end).prefix(Self.verificationStepByteCount))
            var count = 0
            bytes.withUnsafeBytes { bytes in
                while let record = Record.read(
                    at: count, in: bytes, nonce: segment.nonce, startingAt: offset, settings),
                    record.follows(chain, at: count, in: bytes, nonce: segment.nonce)
                {
                    count += record.byteCount
                    chain = record.chain
                }
            }
            guard offset + count < end else { return .unused(offset: end) }
            guard count > 0 else { throw DamagedSegment(name: segment.name) }
            return .records(offset: offset + count, chain: chain)
        case .unused(let offset):
            let range = (offset..<segment.file.byteCount).prefix(Self.verificationStepByteCount)
            return try storedBytes(of: segment, range).isEmpty ? nil : .unused(offset: range.upperBound)
        }
    }

    private func storedHeader(of segment: Segment) throws -> SegmentHeader {
        let bytes = try storedBytes(of: segment, 0..<SegmentHeader.byteCount)
        guard case .header(let header) = bytes.withUnsafeBytes(SegmentHeader.read), header.nonce == segment.nonce else {
            throw DamagedSegment(name: segment.name)
        }
        return header
    }

    /// Opens the file by its name, as a start would, since it may have been replaced.
    private func storedBytes(of segment: Segment, _ range: Range<Int>) throws -> [UInt8] {
        do throws(FileFault) {
            let file = try directory.open(segment.name)
            guard file.byteCount == segment.file.byteCount else { throw .beyondEnd }
            return range.isEmpty ? [] : try file.read(at: range.lowerBound, byteCount: range.count)
        } catch {
            throw [.missing, .beyondEnd, .unreadable].contains(error) ? DamagedSegment(name: segment.name) : error
        }
    }
}
