internal import State

extension StateLimits {
    /// The maximum number of nodes with a registered seal.
    static let nodeSealsMax = 10_000
    /// The maximum length of a seal kind's name, in bytes.
    static let sealKindBytesMax = 64
    /// The maximum size of a wrapped root key, in bytes.
    static let wrappedRootKeyBytesMax = 8_192
    /// The maximum length of a backup failure's reason, in bytes.
    static let backupFailureBytesMax = 1_024
}
