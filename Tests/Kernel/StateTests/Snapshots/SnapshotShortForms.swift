import Keyring

@testable import State
@testable import StateSupport

// Convenience overloads that use the shipped schema.

extension SnapshotFile {
    /// Reads and authenticates the header and attachment. The rest of the file is not verified.
    static func readHead(_ path: String, keyring: Keyring) throws(SnapshotError) -> SnapshotHead {
        try SnapshotReader(path: path, keyring: keyring).head
    }

    static func verify(_ path: String, keyring: Keyring) throws(SnapshotError) -> SnapshotSummary {
        try verify(path, keyring: keyring, schema: .shipped)
    }
}

extension Backup {
    func verify() throws(SnapshotError) -> SnapshotSummary { try verify(schema: .shipped) }
}

extension BackupWriter {
    func finish(seal: SealKey?) throws -> SnapshotSummary { try finish(seal: seal, schema: .shipped) }
}
