package import ByteCodec
internal import Crypto
package import Keyring
package import LMDB
package import State

/// The row of a value: `format | version id | creation | kind | fingerprint | key reference | wrapped data key |
/// ciphertext`.
///
/// The row is not sealed again. The last two fields are ciphertext that is bound to its secret and version. The fields
/// before them are also in a sealed row: the secret's (possibly only as a checksum, ``DeprecatedVersion/check``) or a
/// ``VersionRow``.
package enum ValueRow {
    private static let format: UInt8 = 2

    static func encode(_ version: NewVersion, at time: Timestamp, to writer: inout some ByteWriter) {
        writer.write(format)
        writeImmutableFields(version.id, time, version.kind, version.fingerprint, to: &writer)
        writer.write(version.value.keyReference)
        writer.write(field: version.value.wrappedDataKey.span.bytes)
        writer.write(raw: version.value.ciphertext.span.bytes)
    }

    /// Writes the immutable fields of a version.
    static func writeImmutableFields(
        _ id: VersionID, _ createdAt: Timestamp, _ kind: ValueKind, _ fingerprint: Digest,
        to writer: inout some ByteWriter
    ) {
        writer.write(id)
        writer.write(createdAt)
        writer.write(kind.rawValue)
        writer.write(fingerprint)
    }

    package static func value(decoding bytes: RawSpan) throws(DecodingFailure) -> EncryptedValue {
        try withValue(in: bytes) { EncryptedValue(copying: $0) }
    }

    /// Calls `body` with the value in place in the row, without a copy.
    static func withValue<Result>(in bytes: RawSpan, _ body: (LentValue) -> Result) throws(DecodingFailure) -> Result {
        let (reference, dataKey) = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            defer { reader.skipRest() }
            return (try keyReference(&reader), try reader.skipField(max: StateLimits.wrappedDataKeyBytesMax))
        }
        guard bytes.byteCount - dataKey.upperBound <= StateLimits.ciphertextBytesMax else { throw .limitExceeded }
        return bytes.withUnsafeBytes { row in
            let ciphertext = UnsafeRawBufferPointer(rebasing: row[dataKey.upperBound...])
            return body(
                LentValue(
                    keyReference: reference, wrappedDataKey: UnsafeRawBufferPointer(rebasing: row[dataKey]),
                    ciphertext: ciphertext))
        }
    }

    static func keyReference(decoding bytes: RawSpan) throws(DecodingFailure) -> String {
        try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            defer { reader.skipRest() }
            return try keyReference(&reader)
        }
    }

    /// Reads the key reference. `reader` must be at the start of the row.
    private static func keyReference(_ reader: inout ByteReader) throws(DecodingFailure) -> String {
        try reader.expect(format)
        try reader.skipField(max: StateLimits.versionIDBytesMax)
        _ = try reader.take(MemoryLayout<Int64>.size + MemoryLayout<UInt8>.size + Digest.byteCount)
        return try reader.text(max: StateLimits.keyReferenceBytesMax, expecting: Keyring.firstDefaultKeyReference)
    }

    /// Reconstructs the unlabelled version that the value belongs to.
    static func version(_ deprecated: DeprecatedVersion, decoding bytes: RawSpan) throws(DecodingFailure)
        -> SecretVersion
    {
        try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            defer { reader.skipRest() }
            try reader.expect(format)
            let id = try reader.versionID()
            let createdAt = try reader.timestamp()
            guard let kind = ValueKind(rawValue: try reader.number()) else { throw .unknownValue }
            return SecretVersion(
                id: id, createdAt: createdAt, lastAccessedDay: deprecated.lastAccessedDay, labels: [], kind: kind,
                fingerprint: try reader.digest(), valueNumber: deprecated.valueNumber, kmsKeyID: deprecated.kmsKeyID)
        }
    }
}

extension Transition {
    /// Stores the value of a new version.
    ///
    /// - Parameter time: When the version was created. Defaults to the mutation's time.
    package mutating func store(
        _ version: NewVersion, at valueNumber: UInt64, createdAt time: Timestamp? = nil, in txn: inout WriteTransaction
    )
        throws(LMDBError)
    {
        buffers.encodedRow.removeAll(keepingCapacity: true)
        ValueRow.encode(version, at: time ?? mutation.at, to: &buffers.encodedRow)
        let row = buffers.encodedRow
        try append(tables.values, key: StateKeys.number(valueNumber).span.bytes, value: row.span.bytes, in: &txn)
    }

    /// Rewrites the value of a version after its data key has been rewrapped.
    mutating func replaceValue(of version: SecretVersion, by value: EncryptedValue, in txn: inout WriteTransaction)
        throws(LMDBError)
    {
        var row = [UInt8](capacity: value.ciphertext.count + 256)
        ValueRow.encode(
            NewVersion(id: version.id, kind: version.kind, value: value, fingerprint: version.fingerprint),
            at: version.createdAt, to: &row)
        try put(tables.values, key: StateKeys.number(version.valueNumber).span.bytes, value: row.span.bytes, in: &txn)
    }
}
