internal import ByteCodec
package import Crypto
package import Keyring

/// Consecutive committed log entries, as a continuous backup stores them in one file:
///
///     magic | format (1) | cluster | name | key term (4) | salt (16) | ciphertext | tag
///     plaintext: last index (8) | entries | state hash, if known | commit times, in format 2
///     entry:     term (8) | kind (1) | content
///
/// The file is sealed like one frame of a snapshot. The header is authenticated and includes the file's name, so the
/// file opens under no other name.
package struct LogSegment: Sendable {
    /// Why a file is not the segment that its name promises. Each description completes a sentence about the file.
    package enum Failure: Error, Equatable, CustomStringConvertible {
        case notASegment
        case unknownFormat(UInt8)
        case foreign
        case misnamed
        case unknownKey(term: UInt32)
        case altered

        package var description: String {
            switch self {
            case .notASegment: "is cut short, or is not a file of a backup"
            case .unknownFormat(let format): "has format \(format), so only a later release can read it"
            case .foreign: "belongs to another cluster"
            case .misnamed: "has the content of another file"
            case .unknownKey(let term):
                "is encrypted under the keys of term \(term), which the given seal does not open"
            case .altered: "was altered or cut short"
            }
        }
    }

    private enum EntryKind: UInt8 {
        case noop = 1
        case mutation = 2
        case membership = 3
    }

    /// A segment ends with the entry that brings it to this size.
    package static let byteCountTarget = 4 << 20
    /// A reader refuses a larger file.
    package static let byteCountMax = 8 << 20
    private static let magic = [UInt8]("conclave-log-segment\n".utf8)
    private static let format: UInt8 = 1
    private static let timedFormat: UInt8 = 2

    /// The index of the last entry. A segment without entries only states the hash at this index.
    package let lastIndex: UInt64
    /// Mutations are sealed, as in the log, until ``decrypted(with:schema:)``.
    package let entries: [Applier.Entry]
    /// The state's hash after ``lastIndex``; nil if the writer did not know it.
    package let stateHash: Digest?
    /// Nil in files from below level `v0_11`.
    package var commitTimes: CommitTimes?

    package init(lastIndex: UInt64, entries: [Applier.Entry], stateHash: Digest?, commitTimes: CommitTimes? = nil) {
        self.lastIndex = lastIndex
        self.entries = entries
        self.stateHash = stateHash
        self.commitTimes = commitTimes
    }

    /// The size of the entries.
    package var byteCount: Int { entries.reduce(0) { $0 + $1.byteCount } }

    /// Returns the content of the file `name`, encrypted under the current keys.
    package func sealed(as name: String, with keyring: Keyring) -> [UInt8] {
        var sealer = keyring.sealSnapshot { term, salt in
            var header = Self.magic + [commitTimes == nil ? Self.format : Self.timedFormat]
            header.write(keyring.clusterID)
            header.write(name)
            header.write(term)
            return header + salt
        }
        let plaintext = encode()
        var file = sealer.header
        sealer.seal(plaintext.span.bytes, isLast: true, appendingTo: &file)
        return file
    }

    /// Authenticates and decodes the file `name`. Never traps.
    package init(opening file: [UInt8], named name: String, with keyring: Keyring) throws(Failure) {
        guard file.starts(with: Self.magic), file.count > Self.magic.count else { throw .notASegment }
        let format = file[Self.magic.count]
        guard format == Self.format || format == Self.timedFormat else { throw .unknownFormat(format) }
        let fields = try? ByteReader.decode(file.span.bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.magic + [format])
            return (
                try reader.text(max: 128), try reader.text(max: 256), try reader.number(UInt32.self),
                try reader.bytes(Keyring.snapshotSaltByteCount), try reader.rest()
            )
        }
        guard let (clusterID, storedName, term, salt, ciphertext) = fields else { throw .notASegment }
        guard clusterID == keyring.clusterID else { throw .foreign }
        guard storedName == name else { throw .misnamed }
        guard keyring.hasKeys(of: term) else { throw .unknownKey(term: term) }
        do {
            let header = Array(file[..<(file.count - ciphertext.count)])
            var opener = try keyring.openSnapshot(header: header, term: term, salt: salt)
            let plaintext = try opener.open(ciphertext.span.bytes, isLast: true)
            self = try LogSegment(decoding: plaintext.span.bytes)
        } catch { throw .altered }
    }

    /// Returns the segment with its mutations decrypted, which takes that work off the thread that applies them.
    /// Entries that do not decrypt stay sealed, so that the replay reports them at their position.
    package func decrypted(with keyring: Keyring, schema: Schema) -> LogSegment {
        var decryptedEntries = entries
        for position in entries.indices {
            guard let mutation = entries[position].mutation(with: keyring, schema: schema) else { continue }
            decryptedEntries[position].content = .mutation(mutation)
        }
        return LogSegment(
            lastIndex: lastIndex, entries: decryptedEntries, stateHash: stateHash, commitTimes: commitTimes)
    }

    func encode() -> [UInt8] {
        var bytes = [UInt8](capacity: byteCount + 16 * entries.count + 64)
        bytes.write(lastIndex)
        bytes.write(list: entries) { bytes, entry in
            bytes.write(entry.term)
            switch entry.content {
            case .noop: bytes.write(EntryKind.noop.rawValue)
            case .sealed(let mutation):
                bytes.write(EntryKind.mutation.rawValue)
                bytes.write(field: mutation)
            case .membership(let encoded, let level):
                bytes.write(EntryKind.membership.rawValue)
                bytes.write(field: encoded)
                bytes.write(level.rawValue)
            case .mutation: preconditionFailure("the log has only sealed mutations")
            }
        }
        bytes.write(optional: stateHash) { $0.write($1) }
        commitTimes?.encode(to: &bytes)
        return bytes
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            let lastIndex = try reader.number(UInt64.self)
            let count = try reader.count(max: Int(clamping: lastIndex))
            var entries: [Applier.Entry] = []
            for remainingCount in (0..<count).reversed() {
                let term = try reader.number(UInt64.self)
                let (content, byteCount) = try Self.readContent(from: &reader)
                entries.append(
                    Applier.Entry(
                        index: lastIndex - UInt64(remainingCount), term: term, content: content, byteCount: byteCount))
            }
            let stateHash = try reader.optional { reader throws(DecodingFailure) in try reader.digest() }
            let commitTimes = reader.isAtEnd ? nil : try CommitTimes(from: &reader)
            return LogSegment(lastIndex: lastIndex, entries: entries, stateHash: stateHash, commitTimes: commitTimes)
        }
    }

    private static func readContent(from reader: inout ByteReader) throws(DecodingFailure) -> (
        Applier.Entry.Content, byteCount: Int
    ) {
        switch EntryKind(rawValue: try reader.number()) {
        case .noop: return (.noop, 0)
        case .mutation:
            let mutation = try reader.field()
            return (.sealed(mutation), mutation.count)
        case .membership:
            let encoded = try reader.field(max: StateLimits.membershipBytesMax)
            return (.membership(encoded, FeatureLevel(rawValue: try reader.number())), encoded.count)
        case nil: throw .unknownValue
        }
    }
}

extension Applier.Entry {
    /// Returns how many of the first entries can be decrypted with the keys of `terms`, and adds their size to
    /// `byteCount`.
    package static func leadingCount(
        in entries: [Self], underKeyTerms terms: [ClosedRange<UInt32>], _ byteCount: inout Int
    )
        -> Int
    {
        for (position, entry) in entries.enumerated() {
            if case .sealed(let bytes) = entry.content, let term = Keyring.term(ofWrapped: bytes.span.bytes),
                !terms.contains(where: { $0.contains(term) })
            {
                return position
            }
            byteCount += entry.byteCount
        }
        return entries.count
    }

    /// Decrypts a sealed entry; nil for other entries, and if the keyring lacks its keys.
    package func mutation(with keyring: Keyring, schema: Schema) -> Mutation? {
        var plaintext: [UInt8] = []
        guard case .sealed(let bytes) = content,
            let keyTerm = try? keyring.openLogEntry(bytes.span.bytes, into: &plaintext),
            var mutation = try? Mutation(decoding: plaintext.span.bytes, schema: schema)
        else { return nil }
        mutation.keyTerm = keyTerm
        return mutation
    }
}
