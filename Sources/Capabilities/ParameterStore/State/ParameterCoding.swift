package import ByteCodec
internal import Keyring
package import State

/// A parameter's row: `format | id | parameter number | log index | time | newest version | labels | tags`.
extension ParameterRecord: StateRow {
    package static let table = TableDescription.parameters
    private static let formatVersion: UInt8 = 1
    /// The row ends with ``withheldVersions``. Since ``FeatureLevel/v0_10``.
    private static let withheldFormatVersion: UInt8 = 2

    package func write(to bytes: inout [UInt8]) {
        bytes.write(withheldVersions.isEmpty ? Self.formatVersion : Self.withheldFormatVersion)
        bytes.write(id)
        bytes.write(parameterNumber)
        bytes.write(changeIndex)
        bytes.write(changedAt)
        bytes.write(currentVersion) { $0.write($1) }
        bytes.write(labels: labels)
        bytes.write(list: tags)
        if !withheldVersions.isEmpty { bytes.write(list: withheldVersions) }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format = try reader.number(UInt8.self)
        guard format == Self.formatVersion || format == Self.withheldFormatVersion else { throw .unknownValue }
        self.init(
            id: try reader.read(), parameterNumber: try reader.read(), changeIndex: try reader.read(),
            changedAt: try reader.timestamp(), currentVersion: try reader.parameterVersion(),
            labels: try reader.parameterLabels(), tags: try reader.parameterTags(),
            withheldVersions: format == Self.formatVersion ? [] : try reader.parameterVersionNumbers())
    }
}

/// The row of an older version: `format | id | version`. The id is there because the value is bound to the parameter's
/// ARN.
struct OlderVersion: Equatable {
    private static let formatVersion: UInt8 = 1
    /// The placeholder row for a version that a salvage or a restore lacks, or that has not reached a replica yet. It is
    /// needed because version numbers have no gaps. Used from ``FeatureLevel/v0_10`` on.
    static let lostRow: [UInt8] = [0]

    let id: ParameterID
    var version: ParameterVersion

    static func key(of parameterNumber: UInt64, _ version: Int64) -> ShortBytes {
        ShortBytes {
            $0.write(parameterNumber)
            $0.write(version)
        }
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.formatVersion)
        bytes.write(id)
        bytes.write(version) { $0.write($1) }
    }
}

extension OlderVersion: ByteCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.formatVersion)
        self.init(id: try reader.read(), version: try reader.parameterVersion())
    }
}

/// An account's row: `format | standard (4) | advanced (4)`.
extension ParameterCounts: StateRow {
    private static let formatVersion: UInt8 = 1

    static let table = TableDescription.parameterCounts
    static func key(_ account: AccountID) -> RowKey<Self> { makeKey { $0.write(account) } }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.formatVersion)
        self.init(standard: try reader.read(), advanced: try reader.read())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.formatVersion)
        bytes.write(standard)
        bytes.write(advanced)
    }
}

/// A KMS ciphertext reveals the length of its value. It is padded with zeros to a multiple of this size, so that a
/// row's size reveals little about the value.
private let blobBlockByteCount = 256
private func paddingCount(after count: Int) -> Int {
    (blobBlockByteCount - count % blobBlockByteCount) % blobBlockByteCount
}

extension ParameterID: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.parameterID() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}

/// Encodings shared by rows and commands.
extension ByteWriter {
    package mutating func write(_ id: ParameterID) {
        write(id.account)
        write(id.name.path)
    }

    mutating func write(_ settings: ParameterSettings) {
        write(settings.type.rawValue)
        write(settings.tier.rawValue)
        write(optional: settings.keyID) { $0.write($1) }
        write(optional: settings.allowedPattern) { $0.write($1) }
        write(settings.dataType.rawValue)
    }

    mutating func write(_ policy: ParameterPolicy) {
        func write(_ tag: UInt8, _ period: ParameterPolicy.Period) {
            self.write(tag)
            self.write(period.count)
            self.write(period.unit.rawValue)
        }
        switch policy.rule {
        case .expiration(let time):
            self.write(UInt8(1))
            self.write(time)
        case .expirationNotification(let period): write(2, period)
        case .noChangeNotification(let period): write(3, period)
        }
        self.write(policy.isFinished)
    }

    package mutating func write(_ value: ParameterValue) {
        switch value {
        case .underDefaultKey(let value):
            write(UInt8(1))
            write(value.keyReference)
            write(field: value.wrappedDataKey.span.bytes)
            write(field: value.ciphertext.span.bytes)
        case .underKMSKey(let reference, let blob):
            write(UInt8(2))
            write(reference)
            write(field: blob, length: .uint32)
            write(raw: [UInt8](repeating: 0, count: paddingCount(after: blob.count)))
        }
    }

    mutating func write(labels: [ParameterLabel]) {
        write(list: labels) {
            $0.write($1.name)
            $0.write($1.version)
        }
    }

    mutating func write(_ version: ParameterVersion) { write(version) { $0.write($1) } }

    mutating func write<Value>(_ version: GenericParameterVersion<Value>, value writeValue: (inout Self, Value) -> Void)
    {
        write(version.number)
        write(version.createdAt)
        write(version.author)
        write(version.settings)
        write(optional: version.description) { $0.write($1) }
        write(list: version.policies) { $0.write($1) }
        writeValue(&self, version.value)
    }
}

extension ByteReader {
    /// Maximum size of a description, a pattern, a key name or a caller's ARN.
    static let parameterTextBytesMax = 1_024 * StateLimits.bytesPerCharacter
    private static let ciphertextBytesMax = ParameterValue.plaintextBytesMax + 1_024

    package mutating func parameterID() throws(DecodingFailure) -> ParameterID {
        let account = try account()
        let path = try text(max: ParameterName.byteCountMax)
        guard path.utf8.first == ParameterName.slash, let name = try? ParameterName(path) else { throw .malformedText }
        return ParameterID(account: account, name: name)
    }

    mutating func parameterLabel() throws(DecodingFailure) -> String { try text(max: 100) }

    mutating func parameterLabels() throws(DecodingFailure) -> [ParameterLabel] {
        let countMax = Int(ParameterRecord.versionsMax) * ParameterRecord.labelsPerVersionMax
        return try list(max: countMax) { reader throws(DecodingFailure) in
            ParameterLabel(name: try reader.parameterLabel(), version: try reader.number())
        }
    }

    package mutating func parameterVersionNumbers() throws(DecodingFailure) -> [Int64] {
        try list(max: Int(ParameterRecord.versionsMax))
    }

    package mutating func parameterTags() throws(DecodingFailure) -> [Tag] {
        try list(max: ParameterRecord.tagsMax)
    }

    mutating func parameterSettings() throws(DecodingFailure) -> ParameterSettings {
        ParameterSettings(
            type: try enumCase(), tier: try enumCase(), keyID: try optionalText(max: Self.parameterTextBytesMax),
            allowedPattern: try optionalText(max: Self.parameterTextBytesMax), dataType: try enumCase())
    }

    mutating func parameterPolicies() throws(DecodingFailure) -> [ParameterPolicy] {
        try list(max: ParameterPolicy.countMax) { reader throws(DecodingFailure) in
            let rule: ParameterPolicy.Rule =
                switch try reader.number(UInt8.self) {
                case 1: .expiration(try reader.timestamp())
                case 2: .expirationNotification(before: .init(count: try reader.number(), unit: try reader.enumCase()))
                case 3: .noChangeNotification(after: .init(count: try reader.number(), unit: try reader.enumCase()))
                default: throw .unknownValue
                }
            return ParameterPolicy(rule: rule, isFinished: try reader.flag())
        }
    }

    package mutating func parameterValue() throws(DecodingFailure) -> ParameterValue {
        let tag = try number(UInt8.self)
        let reference = try text(max: 255)
        switch tag {
        case 1:
            return .underDefaultKey(
                EncryptedValue(
                    keyReference: reference, wrappedDataKey: try field(max: StateLimits.wrappedDataKeyBytesMax)[...],
                    ciphertext: try field(max: Self.ciphertextBytesMax)[...]))
        case 2:
            let blob = try field(length: .uint32, max: Self.ciphertextBytesMax)
            guard try take(paddingCount(after: blob.count)).allSatisfy({ $0 == 0 }) else { throw .unknownValue }
            return .underKMSKey(reference: reference, blob: blob)
        default: throw .unknownValue
        }
    }

    mutating func parameterVersion() throws(DecodingFailure) -> ParameterVersion {
        try parameterVersion { reader throws(DecodingFailure) in try reader.parameterValue() }
    }

    mutating func parameterVersion<Value>(value readValue: (inout ByteReader) throws(DecodingFailure) -> Value)
        throws(DecodingFailure) -> GenericParameterVersion<Value>
    {
        let number = try number(Int64.self)
        guard number >= 1 else { throw .limitExceeded }
        return GenericParameterVersion(
            number: number, createdAt: try timestamp(), author: try text(max: Self.parameterTextBytesMax),
            settings: try parameterSettings(),
            description: try optionalText(max: Self.parameterTextBytesMax), policies: try parameterPolicies(),
            value: try readValue(&self))
    }
}
