package import ArgumentParser
internal import CommandLine
package import Keyring
package import Operator

/// Options for commands that open a keyring or a snapshot without a running node.
package struct SealOptions: ParsableArguments {
    @Option(
        help:
            "File with a seal key; for a snapshot, that of any node that was in the cluster then. (or CONCLAVE_SEAL_KEY_FILE; default: DATA-DIR/seal.key, or the package's)"
    )
    package var sealKeyFile: String?

    /// A seal other than the key file is used only when the operator names it, because an endpoint stored in a snapshot
    /// is not authenticated until the snapshot is opened.
    @Option(
        name: .customLong("seal"),
        help: "Name of a seal to use in place of that file, such as a KMS or this machine's TPM.")
    var name: String?

    @OptionGroup package var shares: ShareOptions

    package init() {}

    package var namesFiles: Bool { sealKeyFile != nil || shares.namesFiles }

    /// Whether the key comes from a named seal or from shares, instead of the key file.
    package var isKeyFileOverridden: Bool { name != nil || shares.hasShareSource }

    /// - Parameter keyFile: Used unless ``isKeyFileOverridden`` is true.
    package func key(for sealedKeyrings: [SealedKeyring], keyFile: String) async throws -> SealKey {
        let labels = sealedKeyrings.flatMap(\.labels)
        if let key = try shares.key(for: labels) { return key }
        guard let name else { return try SealKey(keyFile: keyFile) }
        let keyProvider = SealKeyProvider(keyFile: keyFile, clusterID: sealedKeyrings.first?.clusterID ?? "")
        var failure: any Error = CommandFailure(noSeal: name, among: labels)
        // Several nodes may each have a seal with this name.
        for label in Set(labels) where label.name == name {
            do { return try await keyProvider.key(of: label) } catch { failure = error }
        }
        throw failure
    }

    /// Opens the keyring of a stopped node.
    package func keyring(of directory: DataDirectory) async throws -> Keyring {
        let sealedKeyring = try SealedKeyring(path: directory.keyringFile)
        let keyFile = try directory.sealKeyFile(flag: sealKeyFile)
        if isKeyFileOverridden || sealKeyFile != nil {
            return try sealedKeyring.open(with: try await key(for: [sealedKeyring], keyFile: keyFile))
        }
        return try await SealKeyProvider(keyFile: keyFile, clusterID: sealedKeyring.clusterID).open(
            sealedKeyring, by: sealedKeyring.labels
        )
        .keyring
    }
}

extension AdminClient {
    /// Opens the keyring of the running node. If the command cannot use the key file, it asks the node for the root
    /// key; the node audits that request.
    package func keyring(keyFile: String) throws -> Keyring {
        let sealedKeyring = try SealedKeyring(path: directory.keyringFile)
        do {
            return try sealedKeyring.open(with: try SealKey(keyFile: keyFile))
        } catch {
            // If the key file is the node's only seal, it may also be the only way to open the snapshot, so its error
            // must surface.
            guard sealedKeyring.labels != [.initial] else { throw error }
            return try sealedKeyring.open(root: try send(LendRootKeyRequest()))
        }
    }
}

extension CommandFailure {
    init(noSeal name: String, among labels: [SealLabel]) {
        self.init(
            "there is no seal '\(name)' here; there are: \(Set(labels.map(\.name)).sorted().joined(separator: ", "))"
        )
    }
}
