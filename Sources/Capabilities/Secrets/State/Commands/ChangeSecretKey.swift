internal import ByteCodec
package import Keyring
package import State

/// An ``UpdateSecret`` that assigns an existing key to the secret, and rewraps versions under that key.
package struct ChangeSecretKey: Equatable, Sendable {
    /// A version's data key, rewrapped under the new key. The ciphertext of the value is unchanged.
    package struct RewrappedKey: Equatable, Sendable {
        package let version: VersionID
        package let keyReference: String
        package let wrappedDataKey: [UInt8]
    }

    package var update: UpdateSecret
    package var rewrappedKeys: [RewrappedKey]
    /// The secret's `expectedChangedAt` when the versions were selected by their labels. The command is refused if the secret
    /// has changed since.
    package var expectedChangedAt: Timestamp?

    package init(_ update: UpdateSecret, rewrappedKeys: [RewrappedKey] = [], expectedChangedAt: Timestamp? = nil) {
        self.update = update
        self.rewrappedKeys = rewrappedKeys
        self.expectedChangedAt = expectedChangedAt
    }
}

extension ChangeSecretKey.RewrappedKey {
    package init(_ version: VersionID, to value: EncryptedValue) {
        self.init(version: version, keyReference: value.keyReference, wrappedDataKey: Array(value.wrappedDataKey))
    }
}

extension ByteWriter {
    mutating func write(_ command: ChangeSecretKey) {
        write(command.update)
        write(list: command.rewrappedKeys) {
            $0.write($1.version)
            $0.write($1.keyReference)
            $0.write(field: $1.wrappedDataKey)
        }
        write(optional: command.expectedChangedAt) { $0.write($1) }
    }
}

extension ByteReader {
    mutating func changeSecretKey() throws(DecodingFailure) -> ChangeSecretKey {
        let update = try updateSecret()
        let rewrappedKeys = try list(max: StateLimits.versionsPerSecretMax) { reader throws(DecodingFailure) in
            ChangeSecretKey.RewrappedKey(
                version: try reader.versionID(), keyReference: try reader.text(max: StateLimits.keyReferenceBytesMax),
                wrappedDataKey: try reader.field(max: StateLimits.wrappedDataKeyBytesMax))
        }
        return ChangeSecretKey(
            update, rewrappedKeys: rewrappedKeys, expectedChangedAt: try flag() ? try timestamp() : nil)
    }
}
