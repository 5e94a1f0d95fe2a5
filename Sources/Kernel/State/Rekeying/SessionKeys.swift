import ByteCodec
import Keyring
import LMDB

/// The keys that sign and verify session tokens, stored as one row of the table `cluster`. A cluster without the row
/// uses its first key.
///
/// A new key is introduced in a round of ``Rekeying`` and is derived from that round's domain key. It therefore appears
/// in no log entry, and is never stored under old keys.
package struct SessionKeys: Equatable, Sendable {
    package struct Key: Equatable, Sendable {
        /// The number by which tokens refer to the key.
        package var number: UInt32
        /// The input from which `Keyring.sessionKey(seed:)` derives the signing key.
        package var seed: [UInt8]
    }

    /// A key that no longer signs, but still verifies the tokens that it signed.
    package struct RetiredKey: Equatable, Sendable {
        package var key: Key
        /// No session signed with this key began after this time.
        package var signedUntil: Timestamp
    }

    /// An operator's request for a new key.
    struct NewKeyRequest: Equatable, Sendable {
        /// The newest key term when the request was made. Its keys may be in a snapshot, so only a later term fulfils
        /// the request.
        var afterTerm: UInt32
        var endsSessions: Bool
    }

    /// The maximum session duration, which is that of GetSessionToken.
    package static let sessionSecondsMax: Int64 = 129_600
    /// Allows for nodes that learn of a new key late, and for clock skew.
    private static let graceMilliseconds: Int64 = 300_000

    package var current = Key(number: 1, seed: Keyring.firstSessionSeed)
    /// The upcoming key. It already verifies, but signs only once every node knows it, so that no node rejects a token
    /// that another has just issued.
    package var next: Key?
    package var retired: [RetiredKey] = []
    var pendingRequest: NewKeyRequest?

    /// Records a request for a new key. A request to end all sessions stays in force until it is fulfilled, regardless
    /// of later requests.
    mutating func requestNewKey(afterTerm term: UInt32, endsSessions: Bool) {
        pendingRequest = NewKeyRequest(
            afterTerm: term, endsSessions: endsSessions || pendingRequest?.endsSessions == true)
    }

    /// Fulfils a pending request. Called once every node has the keys of `term`, from which `seed` is derived.
    mutating func introduceKey(seed: [UInt8], of term: UInt32) {
        guard let pendingRequest, term > pendingRequest.afterTerm else { return }
        let key = Key(number: current.number + 1, seed: seed)
        self.pendingRequest = nil
        if pendingRequest.endsSessions {
            current = key
            retired = []
        } else {
            next = key
        }
    }

    /// Starts signing with ``next``. Called once every node knows it.
    mutating func switchToNextKey(at now: Timestamp) {
        guard let key = next else { return }
        retired.removeAll { $0.signedUntil.adding(milliseconds: Self.sessionSecondsMax * 1_000) < now }
        retired.append(RetiredKey(key: current, signedUntil: now.adding(milliseconds: Self.graceMilliseconds)))
        current = key
        next = nil
    }
}

/// The encoding: `format | current | next | retired | request`.
extension SessionKeys {
    private static let format: UInt8 = 1

    func encode() -> [UInt8] {
        var writer: [UInt8] = []
        writer.write(Self.format)
        writer.write(sessionKey: current)
        writer.write(optional: next) { $0.write(sessionKey: $1) }
        writer.write(list: retired) {
            $0.write(sessionKey: $1.key)
            $0.write($1.signedUntil)
        }
        writer.write(optional: pendingRequest) {
            $0.write($1.afterTerm)
            $0.write($1.endsSessions)
        }
        return writer
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            var keys = SessionKeys(current: try reader.sessionKey())
            if try reader.flag() { keys.next = try reader.sessionKey() }
            keys.retired = try reader.list { reader throws(DecodingFailure) in
                RetiredKey(key: try reader.sessionKey(), signedUntil: try reader.timestamp())
            }
            if try reader.flag() {
                keys.pendingRequest = NewKeyRequest(afterTerm: try reader.number(), endsSessions: try reader.flag())
            }
            return keys
        }
    }
}

extension ByteWriter {
    fileprivate mutating func write(sessionKey key: SessionKeys.Key) {
        write(key.number)
        write(field: key.seed)
    }
}

extension ByteReader {
    fileprivate mutating func sessionKey() throws(DecodingFailure) -> SessionKeys.Key {
        SessionKeys.Key(number: try number(), seed: try field())
    }
}

extension StateKeys {
    static let sessionKeys = ShortBytes { $0.write(raw: "sessionKeys".utf8.span.bytes) }
}

extension StateStore {
    /// - Returns: The keys, and the applied index of the state that they were read from.
    package func sessionKeys() throws -> (keys: SessionKeys, appliedIndex: UInt64) {
        try environment.read { txn in (try sessionKeys(in: txn), try position(in: txn).appliedIndex) }
    }

    func sessionKeys(in txn: borrowing some Transaction & ~Copyable) throws -> SessionKeys {
        guard let row = try open(tables.cluster, key: StateKeys.sessionKeys.span.bytes, in: txn) else {
            return SessionKeys()
        }
        return try decode(tables.cluster) { try SessionKeys(decoding: row.span.bytes) }
    }
}
