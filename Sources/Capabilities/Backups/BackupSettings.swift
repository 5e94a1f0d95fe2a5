package import CommandLine
internal import Glibc
internal import Operator
internal import S3

/// The settings of a node that scheduled snapshots depend on.
package struct BackupSettings: Sendable {
    private static let s3AccessSettings = [
        "s3-endpoint-url", "s3-addressing-style", "s3-region", "s3-ca-file", "s3-credentials-file",
        "s3-web-identity-token-file", "s3-role-arn", "s3-sts-endpoint-url",
    ]

    /// From `snapshot-directory` or `snapshot-url`. If neither is set, this node saves no snapshots.
    let store: (any SnapshotStore)?
    let dataDirectory: String
    let sealKeyFile: String
    /// The disk space that a temporary snapshot file or a drill must leave free next to the node's data.
    let reserveFreeByteCount: Int
    /// The flags with which a command reaches the store.
    private var storeFlags = ""
    let storeNote: StoreNote

    package init(_ source: SettingsSource, dataDirectory: String, sealKeyFile: String, reserveFreeByteCount: Int)
        throws(CommandFailure)
    {
        self.dataDirectory = dataDirectory
        self.sealKeyFile = sealKeyFile
        self.reserveFreeByteCount = reserveFreeByteCount
        storeNote = StoreNote(of: StoreNote.places + Self.s3AccessSettings, in: source)
        switch (
            try source.read("snapshot-directory", Self.parseDirectory), try source.read("snapshot-url", S3Address.parse)
        )
        {
        case (nil, nil): store = nil
        case (let path?, nil): store = DirectoryStore(address: path, reserve: (dataDirectory, reserveFreeByteCount))
        case (nil, let address?):
            store = S3Store(
                folder: S3Folder(address, try S3Settings(source)),
                scratchDirectory: DataDirectory(path: dataDirectory).snapshotDirectory,
                reserveFreeByteCount: reserveFreeByteCount)
            for name in Self.s3AccessSettings {
                if let value = source.rawSetting(name)?.text { storeFlags += " --\(name) \(value.shellQuoted)" }
            }
        case (_?, _?):
            throw CommandFailure("snapshot-directory and snapshot-url exclude each other; give one of them")
        }
    }

    func requireStore() throws(CommandFailure) -> any SnapshotStore {
        guard let store else {
            throw CommandFailure(
                "this node has no snapshot-directory and no snapshot-url; name the same place in the configuration of "
                    + "every node, and restart it")
        }
        return store
    }

    /// Returns the command that restores the newest state of a snapshot's series on this machine.
    func restoreCommand(from address: String) -> String {
        let sealFlag = access(sealKeyFile, F_OK) == 0 ? " --seal-key-file \(sealKeyFile.shellQuoted)" : ""
        return "conclave operator snapshot restore \(address.shellQuoted) --at latest\(storeFlags)\(sealFlag) "
            + "--data-dir NEW_DIRECTORY"
    }

    private static func parseDirectory(_ text: String) throws(InvalidValue) -> String {
        guard !S3Address.hasScheme(by: text) else { throw InvalidValue("is not a directory; give it as snapshot-url") }
        return try SettingParser.path(text)
    }
}
