import Keyring

@testable import State
@testable import StateSupport

// Convenience overloads that use this target's schema.

extension SnapshotFile {
    /// Reads and authenticates the header and attachment. The rest of the file is not verified.
    static func readHead(_ path: String, keyring: Keyring) throws(SnapshotError) -> SnapshotHead {
        try SnapshotReader(path: path, keyring: keyring).head
    }

    static func verify(_ path: String, keyring: Keyring) throws(SnapshotError) -> SnapshotSummary {
        try verify(path, keyring: keyring, schema: .tested)
    }
}

extension Backup {
    func verify() throws(SnapshotError) -> SnapshotSummary { try verify(schema: .tested) }
}

extension BackupWriter {
    func finish(seal: SealKey?) throws -> SnapshotSummary { try finish(seal: seal, schema: .tested) }
}
