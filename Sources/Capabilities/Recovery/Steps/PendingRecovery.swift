internal import ByteCodec
internal import CommandLine
internal import Crypto
internal import Files
internal import Glibc
internal import Keyring
internal import Node
internal import Operator
internal import State

/// Reads the `RecoveryRecord` that release 0.13.0 left in the survivor's data directory, if it recovered a cluster whose
/// level could not store it.
struct PendingRecovery: Sendable {
    let directory: DataDirectory

    func load() throws -> RecoveryRecord? {
        guard access(directory.pendingRecoveryFile, F_OK) == 0 else { return nil }
        let bytes = try PrivateFile.read(directory.pendingRecoveryFile).withUnsafeBytes { Array($0) }
        do { return try RecoveryRecord(decoding: bytes.span.bytes) } catch {
            throw CommandFailure(
                "'\(directory.pendingRecoveryFile)' is damaged; compare the backup yourself, and delete that file")
        }
    }

    /// Waits for the upgrade, and moves the record into the log. Another node may lead by then.
    func store(on node: NodeContext) async {
        await PeriodicTask("store the record of a recovery", node.store, node.logger).run {
            guard let record = try load() else { return nil }
            guard try node.store.level() >= .oldestServed else { return .seconds(1) }
            try await node.member.stateHandle.proposeAndWait(.recovery(.begin(record))).throwIfRefused()
            try DurableFile.remove(directory.pendingRecoveryFile)
            return nil
        }
    }
}
