import ByteCodec
import OpenSSL

/// The small values of which commands, outcomes and rows are made.
extension ByteWriter {
    mutating func write(_ text: some ByteExactText) { write(text.rawValue) }

    mutating func write(_ digest: Digest) { digest.withUnsafeBytes { write(raw: $0.bytes) } }

    mutating func write(_ time: Timestamp) { write(time.millisecondsSince1970) }

    mutating func write(_ day: UTCDay) { write(day.daysSince1970) }

    mutating func write(_ account: AccountID) { write(account.rawValue) }

    mutating func write(_ tag: Tag) {
        write(tag.key)
        write(tag.value)
    }

    mutating func write(_ secret: SecretReference) {
        write(secret.name)
        write(secret.suffix)
    }
}

extension ByteReader {
    mutating func digest() throws(DecodingFailure) -> Digest { Digest(bytes32: try take(Digest.byteCount).bytes) }

    mutating func timestamp() throws(DecodingFailure) -> Timestamp {
        let milliseconds = try number(Int64.self)
        guard (0...Timestamp.latestMilliseconds).contains(milliseconds) else { throw .limitExceeded }
        return Timestamp(millisecondsSince1970: milliseconds)
    }

    /// A case that is one byte.
    mutating func choice<Choice: RawRepresentable<UInt8>>() throws(DecodingFailure) -> Choice {
        guard let choice = Choice(rawValue: try number()) else { throw .unknownValue }
        return choice
    }

    mutating func day() throws(DecodingFailure) -> UTCDay { UTCDay(daysSince1970: try number(Int32.self)) }

    mutating func account() throws(DecodingFailure) -> AccountID {
        guard let account = AccountID(rawValue: try number(UInt64.self)) else { throw .malformedText }
        return account
    }

    /// - Parameter known: A name that is likely to come. Its text is used again then.
    mutating func name(expecting known: SecretName? = nil) throws(DecodingFailure) -> SecretName {
        let text = if let known { try text(max: Limits.nameBytesMax, expecting: known.rawValue) } else { try text(max: Limits.nameBytesMax) }
        guard let name = SecretName(text) else { throw .malformedText }
        return name
    }

    mutating func suffix() throws(DecodingFailure) -> ARNSuffix {
        guard let suffix = ARNSuffix(try text(max: ARNSuffix.characterCount)) else { throw .malformedText }
        return suffix
    }

    mutating func label() throws(DecodingFailure) -> StagingLabel { StagingLabel(try text(max: Limits.labelBytesMax)) }

    mutating func labels(max: Int) throws(DecodingFailure) -> [StagingLabel] {
        var ahead = self
        if try ahead.count(max: max) == 1 {
            self = ahead
            return try label().alone
        }
        return try list(max: max) { reader throws(DecodingFailure) in try reader.label() }
    }

    mutating func tagKey() throws(DecodingFailure) -> TagKey { TagKey(try text(max: Limits.tagKeyBytesMax)) }

    mutating func tag() throws(DecodingFailure) -> Tag {
        Tag(key: try tagKey(), value: try text(max: Limits.tagValueBytesMax))
    }

    mutating func reference() throws(DecodingFailure) -> SecretReference {
        SecretReference(name: try name(), suffix: try suffix())
    }

    mutating func optionalText(max: Int) throws(DecodingFailure) -> String? {
        try optional { reader throws(DecodingFailure) in try reader.text(max: max) }
    }
}
