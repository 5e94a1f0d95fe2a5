internal import ByteCodec
internal import CommandLine
internal import Crypto
internal import Files
internal import Glibc
internal import Keyring
internal import Operator
internal import State

/// Keeps a `RecoveryRecord` in the survivor's data directory until the cluster has the level that stores it.
struct PendingRecovery: Sendable {
    let directory: DataDirectory

    func save(_ record: RecoveryRecord) throws {
        let bytes = record.encoded
        try DurableFile.write(bytes.span.bytes, to: directory.pendingRecoveryFile)
    }

    func load() throws -> RecoveryRecord? {
        guard access(directory.pendingRecoveryFile, F_OK) == 0 else { return nil }
        let bytes = try PrivateFile.read(directory.pendingRecoveryFile).withUnsafeBytes { Array($0) }
        do { return try RecoveryRecord(decoding: bytes.span.bytes) } catch {
            throw CommandFailure(
                "'\(directory.pendingRecoveryFile)' is damaged; compare the backup yourself, and delete that file")
        }
    }

    func remove() { unlink(directory.pendingRecoveryFile) }
}
