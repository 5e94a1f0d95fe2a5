package import ByteCodec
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
extension SessionKeys: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("sessionKeys".utf8)
    private static let format: UInt8 = 1

    package func write(to writer: inout [UInt8]) {
        writer.write(Self.format)
        writer.write(current)
        writer.write(next)
        writer.write(list: retired) {
            $0.write($1.key)
            $0.write($1.signedUntil)
        }
        writer.write(optional: pendingRequest) {
            $0.write($1.afterTerm)
            $0.write($1.endsSessions)
        }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(current: try reader.read(), next: try reader.read())
        retired = try reader.list { reader throws(DecodingFailure) in
            RetiredKey(key: try reader.read(), signedUntil: try reader.read())
        }
        if try reader.flag() {
            pendingRequest = NewKeyRequest(afterTerm: try reader.number(), endsSessions: try reader.flag())
        }
    }
}

extension SessionKeys.Key: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(number: try reader.number(), seed: try reader.field())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(number)
        bytes.write(field: seed)
    }
}

extension StateStore {
    /// - Returns: The keys, and the applied index of the state that they were read from.
    package func sessionKeys() throws -> (keys: SessionKeys, appliedIndex: UInt64) {
        try environment.read { txn in (try sessionKeys(in: txn), try position(in: txn).appliedIndex) }
    }

    func sessionKeys(in txn: borrowing some Transaction & ~Copyable) throws -> SessionKeys {
        try get(SessionKeys.key, in: txn) ?? SessionKeys()
    }
}
