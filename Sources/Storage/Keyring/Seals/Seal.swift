/// One way to unlock the root key. A node may have several seals, and any one of them is enough.
package struct Seal: Hashable, Codable, Sendable {
    /// Maximum number of per-node seals, and separately of shared seals.
    package static let countMax = 8

    package var label: SealLabel
    package var recipient: SealRecipient

    package init(_ label: SealLabel, recipient: SealRecipient) {
        self.label = label
        self.recipient = recipient
    }
}

/// The part of a seal that is readable while the keyring is sealed. Contains no secrets.
package struct SealLabel: Hashable, Codable, Sendable {
    /// The initial seal of every node.
    package static let initial = SealLabel(name: "file", source: .file(path: nil))

    /// Where the ``SealKey`` comes from.
    package enum Source: Hashable, Codable, Sendable {
        /// A key file. A nil path means the file named in the node's settings.
        case file(path: String?)
        /// A systemd credential.
        case credential(name: String)
        case shares(ShareSet)
        case kms(ExternalKey, ciphertext: [UInt8])
        /// The result of a key agreement between `key`, which only one TPM can load, and the public key `peer`. Both
        /// are in PEM format.
        case tpm(key: String, peer: String)
    }

    package var name: String
    package var source: Source

    package init(name: String, source: Source) {
        self.name = name
        self.source = source
    }

    package var kind: String {
        switch source {
        case .file: "file"
        case .credential: "credential"
        case .shares: "shares"
        case .kms: "kms"
        case .tpm: "tpm"
        }
    }

    /// Whether all nodes share this seal. Other seals are specific to one machine.
    package var isShared: Bool {
        switch source {
        case .shares, .kms: true
        case .file, .credential, .tpm: false
        }
    }

    package var shareSet: ShareSet? { if case .shares(let set) = source { set } else { nil } }
}

/// A key in an external service that implements the AWS KMS API.
package struct ExternalKey: Hashable, Codable, Sendable {
    package var endpoint: String
    package var region: String
    package var keyID: String
    /// If nil, the access key comes from the process's environment variables.
    package var credentialsFile: String?
    /// The file of trusted CA certificates. If nil, the system's trust store is used.
    package var authoritiesFile: String?

    package init(endpoint: String, region: String, keyID: String, credentialsFile: String?, authoritiesFile: String?) {
        self.endpoint = endpoint
        self.region = region
        self.keyID = keyID
        self.credentialsFile = credentialsFile
        self.authoritiesFile = authoritiesFile
    }
}
