internal import Encodings
internal import State

/// The friendly name of a secret. It is unique per account, even while the secret is scheduled for deletion.
package struct SecretName: ByteExactText {
    package let rawValue: String

    /// - Parameter text: 1 to 512 of the characters that AWS names in "Invalid name. Must be a valid name containing
    ///   alphanumeric characters, or any of the following: -/_+=.@!"; nil for anything else.
    package init?(_ text: String) {
        let bytes = text.utf8.span
        guard (1...StateLimits.nameBytesMax).contains(bytes.count) else { return nil }
        for index in bytes.indices where !Self.isAllowed(bytes[index]) { return nil }
        rawValue = text
    }

    private static func isAllowed(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "-"), UInt8(ascii: "/"), UInt8(ascii: "_"), UInt8(ascii: "+"), UInt8(ascii: "="),
            UInt8(ascii: "."),
            UInt8(ascii: "@"), UInt8(ascii: "!"):
            true
        default: byte.isASCIIAlphanumeric
        }
    }
}

/// A staging label (`VersionStage`).
package struct StagingLabel: ByteExactText {
    package let rawValue: String

    package init(_ text: String) { rawValue = text }

    /// Attached to exactly one version of every secret that has a value.
    package static let current = StagingLabel("AWSCURRENT")
    /// Attached to the previously current version.
    package static let previous = StagingLabel("AWSPREVIOUS")
    /// Attached to the version that a rotation is creating.
    package static let pending = StagingLabel("AWSPENDING")
    /// The three labels with special meaning. Other labels that start with AWS are ordinary (reference, section 2.7).
    package static let builtIn = [current, previous, pending]

    /// An array of just this label. Most versions have a single built-in label, so those arrays are preallocated.
    var singletonArray: [StagingLabel] { Self.builtInSingletonArrays.first { $0[0] == self } ?? [self] }
    static let builtInSingletonArrays = builtIn.map { [$0] }
}
