package import ByteCodec
import Keyring
internal import State

/// The encoding of a secret's row, before it is sealed: `format | head | tags | labelled versions | unlabelled
/// versions`.
///
/// From ``FeatureLevel/v0_3`` on (format 3), unlabelled versions have their own rows (``VersionRow``), and this row
/// holds only their index. Labelled versions stay in this row, because each new version moves the labels: separate rows
/// would cost every write three more rows.
///
/// Reading a value needs only the head and one version. The versions therefore come last, and each labelled one is
/// length-prefixed, so that ``VersionSelection`` can skip the rest without creating strings.
extension SecretRecord {
    static let formatWithInlineVersions: UInt8 = 2
    static let format: UInt8 = 3
    /// A bit in the format byte, set if ``changeIndex`` follows that byte.
    fileprivate static let changeIndexFlag: UInt8 = 0x80
    /// A bit in the format byte for ``areValuesWithheld``.
    fileprivate static let withheldFlag: UInt8 = 0x40

    /// Precedes the `KmsKeyId`. `defaultKey` marks a key ID that resolves to the default key, such as a legacy key ID;
    /// `ownKey` marks the secret's own KMS key.
    fileprivate enum KeySetting: UInt8 {
        case absent = 0
        case defaultKey = 1
        case ownKey = 2
    }

    /// Encodes the record. Unlabelled versions that were loaded into ``versions`` are written back together with those
    /// that were not loaded (``others``).
    package func encode(to writer: inout some ByteWriter) {
        let format = if case .separateRows = others { Self.format } else { Self.formatWithInlineVersions }
        writer.write(
            format | (changeIndex == 0 ? 0 : Self.changeIndexFlag) | (areValuesWithheld ? Self.withheldFlag : 0))
        if changeIndex != 0 { writer.write(changeIndex) }
        writer.write(number)
        writer.write(account)
        writer.write(reference)
        writer.write(createdAt)
        writer.write(changedAt)
        writer.write(optional: lastAccessedDay) { $0.write($1) }
        writer.write(optional: deletion) {
            $0.write($1.requestedAt)
            $0.write($1.date)
        }
        writer.write((kmsKeyID == nil ? KeySetting.absent : hasOwnKey ? .ownKey : .defaultKey).rawValue)
        if let kmsKeyID { writer.write(kmsKeyID) }
        writer.write(optional: description) { $0.write($1) }
        writer.write(optional: type) { $0.write($1) }
        writer.write(optional: tags) { $0.write(list: $1) { $0.write($1) } }
        let labelledCount = versions.count { $0.isLabelled }
        writer.write(count: labelledCount)
        for version in versions where version.isLabelled {
            var length = ByteCounter()
            version.encode(to: &length)
            writer.write(count: length.count)
            version.encode(to: &writer)
        }
        switch others {
        case .inRecord(let deprecated): encode(deprecated, to: &writer)
        case .separateRows(let index): index.encode(with: versions, to: &writer)
        }
    }

    private func encode(_ deprecated: [DeprecatedVersion], to writer: inout some ByteWriter) {
        let loadedVersions = versions.filter { !$0.isLabelled }.map { DeprecatedVersion($0) }
        var previous: DeprecatedVersion?
        writer.write(
            list: loadedVersions.isEmpty
                ? deprecated : (deprecated + loadedVersions).sorted { $0.valueNumber < $1.valueNumber }
        ) {
            $1.encode(to: &$0, after: previous)
            previous = $1
        }
    }

    /// - Parameter name: The secret's name, if known. Its string is reused to avoid an allocation.
    /// - Throws: ``DecodingFailure`` for bytes that ``encode(to:)`` cannot have produced. Never traps.
    package init(decoding bytes: RawSpan, expecting name: SecretName? = nil) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            var record = try reader.recordHead(expecting: name)
            record.description = try reader.optionalText(max: StateLimits.descriptionBytesMax)
            record.type = try reader.optionalText(max: StateLimits.typeBytesMax)
            record.tags = try reader.optional { reader throws(DecodingFailure) in
                try reader.list(max: StateLimits.tagsPerSecretMax) { reader throws(DecodingFailure) in try reader.tag()
                }
            }
            let count = try reader.count(max: StateLimits.totalLabelsPerSecretMax)
            // Leaves room for the one version that most changes add.
            record.versions.reserveCapacity(count + 1)
            for _ in 0..<count {
                record.versions.append(
                    try reader.lengthPrefixed(max: SecretVersion.encodedBytesMax) { reader throws(DecodingFailure) in
                        try reader.labelledVersion()
                    })
            }
            try reader.unlabelledVersions(of: &record)
            return record
        }
    }

    /// Decodes only the head: everything except description, type, tags and versions.
    init(decodingHead bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            defer { reader.skipRest() }
            return try reader.recordHead()
        }
    }
}

extension SecretVersion {
    /// Longest encoding: id, all labels, a KMS key id, the author, and less than a hundred bytes of fixed width.
    static let encodedBytesMax =
        StateLimits.versionIDBytesMax + StateLimits.totalLabelsPerSecretMax * (StateLimits.labelBytesMax + 2)
        + StateLimits.kmsKeyIDBytesMax + StateLimits.authorBytesMax
        + 128

    func encode(to writer: inout some ByteWriter) {
        writer.write(id)
        writer.write(list: labels) { $0.write($1) }
        writer.write(createdAt)
        writer.write(optional: lastAccessedDay) { $0.write($1) }
        writer.write(kind, expiry, author: author)
        writer.write(fingerprint)
        writer.write(valueNumber)
        writer.write(optional: kmsKeyID) { $0.write($1) }
    }
}

extension ByteReader {
    /// Reads the members before `description`, and leaves the rest empty.
    mutating func recordHead(expecting expectedName: SecretName? = nil) throws(DecodingFailure) -> SecretRecord {
        let firstByte: UInt8 = try number()
        let formatByte = firstByte & ~SecretRecord.withheldFlag
        let format = formatByte & ~SecretRecord.changeIndexFlag
        let changeIndex: UInt64 = formatByte == format ? 0 : try number()
        // Rejects non-canonical encodings, so that each record has exactly one.
        guard formatByte == format || changeIndex != 0 else { throw .unknownValue }
        guard format == SecretRecord.format || format == SecretRecord.formatWithInlineVersions else {
            throw .unknownValue
        }
        let number: UInt64 = try number()
        let account = try account()
        let name = try name(expecting: expectedName)
        var head = SecretRecord(
            number: number, account: account, name: name, suffix: try suffix(), createdAt: try timestamp(),
            changedAt: try timestamp(), changeIndex: changeIndex,
            lastAccessedDay: try optional { reader throws(DecodingFailure) in try reader.day() },
            deletion: try optional { reader throws(DecodingFailure) in
                SecretRecord.Deletion(requestedAt: try reader.timestamp(), date: try reader.timestamp())
            }, description: nil, kmsKeyID: nil, type: nil, tags: nil, versions: [],
            others: format == SecretRecord.format ? .separateRows(VersionIndex()) : .inRecord([]))
        let setting: SecretRecord.KeySetting = try enumCase()
        if setting != .absent { head.kmsKeyID = try text(max: StateLimits.kmsKeyIDBytesMax) }
        head.hasOwnKey = setting == .ownKey
        head.areValuesWithheld = firstByte != formatByte
        return head
    }

    mutating func unlabelledVersions(of record: inout SecretRecord) throws(DecodingFailure) {
        switch record.others {
        case .inRecord: record.others = .inRecord(try deprecatedVersions())
        case .separateRows: record.others = .separateRows(try versionIndex())
        }
    }

    private mutating func deprecatedVersions() throws(DecodingFailure) -> [DeprecatedVersion] {
        var previous: DeprecatedVersion?
        return try list(max: StateLimits.versionsPerSecretMax) { reader throws(DecodingFailure) in
            let version = try reader.deprecatedVersion(after: previous)
            previous = version
            return version
        }
    }

    mutating func labelledVersion() throws(DecodingFailure) -> SecretVersion {
        let version = try secretVersion()
        guard version.isLabelled else { throw .unknownValue }
        return version
    }

    mutating func secretVersion() throws(DecodingFailure) -> SecretVersion {
        let id = try versionID()
        let labels = try labels(max: StateLimits.totalLabelsPerSecretMax)
        let createdAt = try timestamp()
        let lastAccessedDay = try optional { reader throws(DecodingFailure) in try reader.day() }
        let (kind, expiry, author) = try kindExpiryAndAuthor()
        return SecretVersion(
            id: id, createdAt: createdAt, lastAccessedDay: lastAccessedDay, labels: labels, kind: kind,
            fingerprint: try digest(),
            valueNumber: try number(), kmsKeyID: try optionalText(max: StateLimits.kmsKeyIDBytesMax), expiry: expiry,
            author: author)
    }
}

/// Encoded as `mark | check | value number | creation | last access | key`, where `mark` is a short hash of the version
/// ID and `check` a checksum of the version's metadata in its value's row. A key ID that equals the previous version's
/// takes one byte: most secrets rarely change their key, and its ID may be longer than all the rest.
extension DeprecatedVersion {
    fileprivate enum KeyIDEncoding: UInt8 {
        case none = 0
        case text = 1
        case sameAsPrevious = 2
    }

    fileprivate func encode(to writer: inout some ByteWriter, after previous: DeprecatedVersion?) {
        writer.write(mark)
        writer.write(check)
        writer.write(valueNumber)
        writer.write(createdAt)
        writer.write(optional: lastAccessedDay) { $0.write($1) }
        guard let kmsKeyID else { return writer.write(KeyIDEncoding.none.rawValue) }
        guard previous?.hasKey(kmsKeyID) != true else { return writer.write(KeyIDEncoding.sameAsPrevious.rawValue) }
        writer.write(KeyIDEncoding.text.rawValue)
        writer.write(kmsKeyID)
    }

    fileprivate func hasKey(_ id: String) -> Bool { kmsKeyID.map { $0.utf8.elementsEqual(id.utf8) } ?? false }
}

extension ByteReader {
    fileprivate mutating func deprecatedVersion(after previous: DeprecatedVersion?) throws(DecodingFailure)
        -> DeprecatedVersion
    {
        var version = DeprecatedVersion(
            mark: try number(), check: try number(), valueNumber: try number(), createdAt: try timestamp(),
            lastAccessedDay: try optional { reader throws(DecodingFailure) in try reader.day() }, kmsKeyID: nil)
        switch DeprecatedVersion.KeyIDEncoding(rawValue: try number()) {
        case .none?: break
        case .text?:
            let id = try text(max: StateLimits.kmsKeyIDBytesMax)
            // Rejects non-canonical encodings, so that each version has exactly one.
            guard previous?.hasKey(id) != true else { throw .unknownValue }
            version.kmsKeyID = id
        case .sameAsPrevious?:
            guard let id = previous?.kmsKeyID else { throw .unknownValue }
            version.kmsKeyID = id
        case nil: throw .unknownValue
        }
        return version
    }
}
