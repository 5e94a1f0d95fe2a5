package import CommandLine
package import Keyring
internal import State

/// Obtains the keys of unattended seals, which need no operator input.
package struct SealKeyProvider: Sendable {
    /// The setting `seal-key-file`.
    let keyFile: String
    package let clusterID: String

    package init(keyFile: String, clusterID: String) {
        self.keyFile = keyFile
        self.clusterID = clusterID
    }

    func key(of label: SealLabel) async throws -> SealKey {
        switch label.source {
        case .file, .credential: return try SealKey(keyFile: try keyFile(of: label))
        case .kms(let key, let ciphertext): return try await KMSSeal(key: key, clusterID: clusterID).decrypt(ciphertext)
        case .tpm(let key, let peer): return try await TPMSeal.deriveKey(key, peer: peer)
        case .shares(let set):
            throw CommandFailure("it takes \(set.threshold) of its \(set.count) shares; enter them with --shares")
        }
    }

    /// Returns the path of a file-based seal's key.
    func keyFile(of label: SealLabel) throws(CommandFailure) -> String {
        switch label.source {
        case .file(let path?) where !PrivateFile.exists(path):
            throw CommandFailure(
                "'\(path)' is missing or out of reach; put it back, or add another seal and remove this one")
        case .file(let path): return path ?? keyFile
        case .credential(let name):
            guard let directory = EnvironmentVariables.text("CREDENTIALS_DIRECTORY"),
                PrivateFile.exists("\(directory)/\(name)")
            else {
                throw CommandFailure(
                    "systemd has given this process no credential '\(name)'; put LoadCredentialEncrypted=\(name):FILE into its unit, and restart it"
                )
            }
            return "\(directory)/\(name)"
        case .kms, .tpm, .shares: throw CommandFailure("it has no key file")
        }
    }

    /// Tries the given seals in turn, file-based ones first.
    ///
    /// - Throws: An error that lists why each seal failed.
    func open(_ sealedKeyring: SealedKeyring, by labels: [SealLabel]) async throws(CommandFailure) -> (
        keyring: Keyring, seal: String
    ) {
        var reasons: [String] = []
        for label in labels.filter(\.isFileBased) + labels.filter({ !$0.isFileBased }) {
            do {
                return (try sealedKeyring.open(with: try await key(of: label)), label.name)
            } catch {
                reasons.append(sealedKeyring.labels == [.initial] ? "\(error)" : "seal '\(label.name)': \(error)")
            }
        }
        throw CommandFailure(reasons.joined(separator: ". "))
    }

    /// Tries the file-based seals. This is the first thing a node does at startup.
    ///
    /// - Returns: Nil if no file opens the keyring and the node has other seals to wait for.
    package func openWithFileSeals(_ sealedKeyring: SealedKeyring) async throws(CommandFailure) -> Keyring? {
        let fileLabels = sealedKeyring.labels.filter(\.isFileBased)
        guard fileLabels == sealedKeyring.labels else { return try? await open(sealedKeyring, by: fileLabels).keyring }
        return try await open(sealedKeyring, by: fileLabels).keyring
    }

    /// Returns the key of one of a node's seals that opens a snapshot. Returns nil if none does, as on a node that
    /// joined after the snapshot.
    package func key(among seals: [Seal], opening sealedKeyrings: [SealedKeyring]) async -> SealKey? {
        for label in [SealLabel.initial] + seals.map(\.label) {
            if let key = try? await key(of: label), sealedKeyrings.contains(where: { $0.isSealedWith(key) }) {
                return key
            }
        }
        return nil
    }
}

extension Backup {
    /// Opens a snapshot with `seal`, or with the cluster's current keys if `seal` is nil.
    package init(path: String, seal: SealKey?, fallback keyring: Keyring) throws {
        guard try seal != nil || Backup.keyrings(path: path).contains(where: { $0.hasRootKey(of: keyring) }) else {
            throw CommandFailure(
                "'\(path)' was saved before the keys were rotated, and opens only with a seal or the shares of its time"
            )
        }
        self = try seal.map { try Backup(path: path, seal: $0) } ?? Backup(path: path, keyring: keyring)
    }
}

extension SealedKeyring {
    /// Whether the keyring is sealed with `deriveKey`. Also true if the keyring was tampered with; that error is reported
    /// when it is opened.
    fileprivate func isSealedWith(_ key: SealKey) -> Bool {
        do throws(KeyringError) { _ = try open(with: key) } catch { return error != .wrongSeal }
        return true
    }
}

extension SealLabel {
    /// Whether the key is read from a local file. Waiting and retrying does not fix such a seal.
    var isFileBased: Bool {
        switch source {
        case .file, .credential: true
        case .shares, .kms, .tpm: false
        }
    }

    var isUnattended: Bool { shareSet == nil }

    /// A human-readable description of where the seal's key comes from.
    var sourceDescription: String {
        switch source {
        case .file(let path): path ?? "seal-key-file"
        case .credential(let name): name
        case .shares(let set): "\(set.threshold) of \(set.count)"
        case .kms(let key, _): "\(key.keyID) at \(key.endpoint)"
        case .tpm: "the machine's TPM"
        }
    }
}
