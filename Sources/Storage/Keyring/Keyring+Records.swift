internal import ByteCodec
internal import Crypto

/// Metadata records in LMDB and entries of the replicated log, sealed under the domain key of a term.
extension Keyring {
    private static let recordFormat: UInt8 = 1
    private static let termOffset = 1
    private static let revisionOffset = 5
    private static let saltOffset = 13
    private static let nonceOffset = saltOffset + MessageWrap.saltByteCount
    private static let ciphertextOffset = nonceOffset + AESGCM.nonceByteCount

    /// Seals one row of a table: `format | term (4) | revision (8) | salt (16) | nonce (12) | ciphertext | tag`.
    ///
    /// The output is deterministic, because `apply` must produce the same bytes on every node: salt and nonce are a
    /// keyed hash of all inputs. They repeat only when the whole row repeats, including its revision, so a key and
    /// nonce are never used for two plaintexts.
    ///
    /// - Parameters:
    ///   - table: Name of the table; a row moved to another table does not open.
    ///   - key: Primary key of the row; a row moved to another key does not open.
    ///   - revision: Grows with each write of the row.
    ///   - term: Domain key term, as carried by the mutation.
    /// - Throws: ``KeyringError/unknownKey(reference:)`` for a term that this keyring does not hold.
    package func sealRecord(
        _ plaintext: RawSpan, table: String, key: RawSpan, revision: UInt64, term: UInt32
    ) throws(KeyringError) -> [UInt8] {
        let domain = try domainKey(term: term)
        return [UInt8](unsafeUninitializedCapacity: Self.sealedByteCount(plaintext.byteCount)) { buffer, count in
            sealRecord(
                plaintext, table: table, key: key, revision: revision, term: term, under: domain,
                into: UnsafeMutableRawBufferPointer(buffer))
            count = buffer.count
        }
    }

    /// Seals a row into `output`, which must have room for ``sealedByteCount(_:)`` bytes.
    package func sealRecord(
        _ plaintext: RawSpan, table: String, key: RawSpan, revision: UInt64, term: UInt32,
        into output: UnsafeMutableRawBufferPointer
    ) throws(KeyringError) {
        sealRecord(
            plaintext, table: table, key: key, revision: revision, term: term, under: try domainKey(term: term),
            into: output)
    }

    /// Length of a sealed row, in bytes.
    package static func sealedByteCount(_ plaintextByteCount: Int) -> Int {
        ciphertextOffset + plaintextByteCount + AESGCM.tagByteCount
    }

    private func sealRecord(
        _ plaintext: RawSpan, table: String, key: RawSpan, revision: UInt64, term: UInt32, under domain: DomainKey,
        into output: UnsafeMutableRawBufferPointer
    ) {
        var aad = recordAssociatedData(domain, table: table, key: key, revision: revision)
        let aadByteCount = aad.count
        aad.write(count: plaintext.byteCount, .uint32)
        let saltAndNonce = domain.recordSaltKey.authenticate(aad.span.bytes, plaintext)

        output.storeBytes(of: Self.recordFormat, as: UInt8.self)
        output.storeBytes(of: term.bigEndian, toByteOffset: Self.termOffset, as: UInt32.self)
        output.storeBytes(of: revision.bigEndian, toByteOffset: Self.revisionOffset, as: UInt64.self)
        saltAndNonce.withUnsafeBytes {
            UnsafeMutableRawBufferPointer(rebasing: output[Self.saltOffset..<Self.ciphertextOffset])
                .copyMemory(
                    from: UnsafeRawBufferPointer(rebasing: $0[..<(MessageWrap.saltByteCount + AESGCM.nonceByteCount)]))
        }
        let salt = RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: output[Self.saltOffset..<Self.nonceOffset]))
        let nonce = RawSpan(
            _unsafeBytes: UnsafeRawBufferPointer(rebasing: output[Self.nonceOffset..<Self.ciphertextOffset]))
        domain.wrappingKey.withMessageKey(.record, salt: salt) {
            AESGCM.seal(
                plaintext, key: $0, nonce: nonce, aad: aad.span.bytes.extracting(first: aadByteCount),
                into: UnsafeMutableRawBufferPointer(
                    rebasing: output[Self.ciphertextOffset..<Self.sealedByteCount(plaintext.byteCount)]))
        }
    }

    /// Opens a row sealed by ``sealRecord(_:table:key:revision:term:)``.
    ///
    /// - Throws: ``KeyringError/notAuthentic`` for a moved or altered row; ``KeyringError/unknownKey(reference:)``.
    package func openRecord(_ sealed: RawSpan, table: String, key: RawSpan) throws(KeyringError) -> [UInt8] {
        var plaintext: [UInt8] = []
        try openRecord(sealed, table: table, key: key, into: &plaintext)
        return plaintext
    }

    /// Opens a row, replacing the contents of `plaintext`.
    package func openRecord(_ sealed: RawSpan, table: String, key: RawSpan, into plaintext: inout [UInt8])
        throws(KeyringError)
    {
        plaintext.removeAll(keepingCapacity: true)
        plaintext.appendZeros(count: Self.plaintextByteCount(ofRecord: sealed))
        try plaintext.withUnsafeMutableBufferPointer { buffer throws(KeyringError) in
            try openRecord(sealed, table: table, key: key, to: UnsafeMutableRawBufferPointer(buffer))
        }
    }

    /// Opens a row for the duration of `body`. Rows of up to 1 KiB use stack memory.
    package func withOpenRecord(_ sealed: RawSpan, table: String, key: RawSpan, _ body: (RawSpan) throws -> Void) throws
    {
        try withUnsafeTemporaryAllocation(byteCount: Self.plaintextByteCount(ofRecord: sealed), alignment: 1) {
            buffer in
            try openRecord(sealed, table: table, key: key, to: buffer)
            try body(UnsafeRawBufferPointer(buffer).bytes)
        }
    }

    private static func plaintextByteCount(ofRecord sealed: RawSpan) -> Int {
        max(0, sealed.byteCount - sealedByteCount(0))
    }

    private func openRecord(_ sealed: RawSpan, table: String, key: RawSpan, to plaintext: UnsafeMutableRawBufferPointer)
        throws(KeyringError)
    {
        guard let term = Self.term(ofRecord: sealed), let revision = recordRevision(sealed) else { throw .notAuthentic }
        let domain = try domainKey(term: term)
        let aad = recordAssociatedData(domain, table: table, key: key, revision: revision)
        let ciphertext = sealed.extracting(Self.ciphertextOffset..<sealed.byteCount)
        let nonce = sealed.extracting(Self.nonceOffset..<Self.ciphertextOffset)
        do throws(CryptoError) {
            try domain.wrappingKey.withMessageKey(.record, salt: sealed.extracting(Self.saltOffset..<Self.nonceOffset))
            {
                key throws(CryptoError) in
                try AESGCM.open(ciphertext, key: key, nonce: nonce, aad: aad.span.bytes, to: plaintext)
            }
        } catch {
            throw .notAuthentic
        }
    }

    /// The term that a row claims to be sealed under, or `nil` if the input is too short.
    package static func term(ofRecord sealed: RawSpan) -> UInt32? {
        guard sealed.byteCount >= sealedByteCount(0) else { return nil }
        return sealed.withUnsafeBytes {
            UInt32(bigEndian: $0.loadUnaligned(fromByteOffset: termOffset, as: UInt32.self))
        }
    }

    /// The revision that a sealed row claims; it is authenticated when the row is opened. `nil` if the input is not a
    /// sealed row.
    package func recordRevision(_ sealed: RawSpan) -> UInt64? {
        sealed.withUnsafeBytes { bytes in
            guard bytes.count >= Self.saltOffset, bytes[0] == Self.recordFormat else { return nil }
            return UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: Self.revisionOffset, as: UInt64.self))
        }
    }

    private func recordAssociatedData(_ domain: DomainKey, table: String, key: RawSpan, revision: UInt64) -> ShortBytes
    {
        ShortBytes {
            $0.write(raw: domain.recordAADPrefix)
            $0.write(table, length: .uint32)
            $0.write(field: key, length: .uint32)
            $0.write(count: MemoryLayout<UInt64>.size, .uint32)
            $0.write(revision)
        }
    }

    /// Seals an entry of the replicated log. The output is randomized, so only the proposing node calls this, once per
    /// entry.
    package func sealLogEntry(_ plaintext: RawSpan) -> [UInt8] {
        MessageWrap.seal(
            plaintext, under: currentGeneration.domainKey.wrappingKey, clusterID: clusterID, purpose: .logEntry
        ) { _ in }
    }

    /// Opens an entry sealed by ``sealLogEntry(_:)``, replacing the contents of `plaintext`.
    ///
    /// - Returns: The term that the entry was sealed under.
    /// - Throws: ``KeyringError/notAuthentic`` for an entry of another cluster or an altered one;
    ///   ``KeyringError/unknownKey(reference:)``.
    @discardableResult
    package func openLogEntry(_ sealed: RawSpan, into plaintext: inout [UInt8]) throws(KeyringError) -> UInt32 {
        var term: UInt32 = 0
        try MessageWrap.openLogEntry(sealed, into: &plaintext) { reference in
            guard let generation = keys.generation(withDomainKey: reference) else { return nil }
            term = generation.term
            return generation.domainKey.wrappingKey
        }
        return term
    }
}
