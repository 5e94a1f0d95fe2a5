package import CommandLine
internal import Operator
internal import S3

/// The settings of a node that scheduled snapshots depend on.
package struct BackupSettings: Sendable {
    /// From `snapshot-directory` or `snapshot-url`. If neither is set, this node saves no snapshots.
    let store: (any SnapshotStore)?
    let dataDirectory: String
    let sealKeyFile: String
    /// The disk space that a temporary snapshot file or a drill must leave free next to the node's data.
    let reserveFreeByteCount: Int

    package init(_ source: SettingsSource, dataDirectory: String, sealKeyFile: String, reserveFreeByteCount: Int)
        throws(CommandFailure)
    {
        self.dataDirectory = dataDirectory
        self.sealKeyFile = sealKeyFile
        self.reserveFreeByteCount = reserveFreeByteCount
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
        case (_?, _?):
            throw CommandFailure("snapshot-directory and snapshot-url exclude each other; give one of them")
        }
    }

    private static func parseDirectory(_ text: String) throws(InvalidValue) -> String {
        guard !S3Address.hasScheme(by: text) else { throw InvalidValue("is not a directory; give it as snapshot-url") }
        return try SettingParser.path(text)
    }
}
