internal import Files
package import Keyring

/// A cluster's backup in one file: its keyrings, as stored on its nodes' disks, and a snapshot of its state.
///
///     "conclave-backup-2\n" | length (4) | keyring file | ... | 0 (4) | snapshot
///     "conclave-backup-1\n" | length (4) | keyring file | snapshot
///
/// The keys are wrapped, so nothing can be decrypted without the seal key of one of those nodes. The first keyring is
/// that of the node that saved the backup. If that node knows no other seal, it writes the single-keyring format.
/// Thread-safe.
package struct Backup: Sendable {
    static let magic = [UInt8]("conclave-backup-1\n".utf8)
    static let multiKeyringMagic = [UInt8]("conclave-backup-2\n".utf8)
    private static let lengthByteCount = 4
    /// The maximum size of a keyring file, in bytes.
    private static let keyringByteCountMax = 4 << 20
    private static let keyringsMax = 10_000

    package let path: String
    /// The keys of the cluster.
    package let keyring: Keyring
    let snapshotOffset: Int

    /// Unwraps and authenticates the keys. The rest of the file is not verified.
    ///
    /// - Throws: ``SnapshotError``; `KeyringError`: `wrongSeal`, or `notAuthentic` for keys that were altered.
    package init(path: String, seal: SealKey) throws {
        let (keyrings, offset) = try Self.readKeyrings(path)
        self.init(path: path, keyring: try Self.open(keyrings, from: path, seal), snapshotOffset: offset)
    }

    /// Opens a backup for a caller that already has the cluster's keys, and so needs no seal key.
    ///
    /// - Throws: ``SnapshotError``; ``SnapshotError/foreign(what:found:expected:)`` for a backup of another cluster.
    package init(path: String, keyring: Keyring) throws(SnapshotError) {
        let (_, offset) = try Self.readKeyrings(path)
        // Reading the snapshot's header checks that it belongs to this cluster.
        _ = try SnapshotReader(path: path, offset: offset, keyring: keyring)
        self.init(path: path, keyring: keyring, snapshotOffset: offset)
    }

    private init(path: String, keyring: Keyring, snapshotOffset: Int) {
        self.path = path
        self.keyring = keyring
        self.snapshotOffset = snapshotOffset
    }

    /// Returns the file's keyrings, which show the seals that can open it.
    package static func keyrings(path: String) throws -> [SealedKeyring] {
        try readKeyrings(path).keyrings.compactMap { try? SealedKeyring($0, from: path) }
    }

    /// Opens the keyring that matches the seal key. Each keyring is wrapped under a different key, possibly with a
    /// different kind of seal.
    private static func open(_ keyrings: [[UInt8]], from path: String, _ seal: SealKey) throws(KeyringError) -> Keyring
    {
        var failure = KeyringError.wrongSeal
        for keys in keyrings {
            do throws(KeyringError) { return try Keyring.open(keys, from: path, seal: seal) } catch {
                if error != .wrongSeal { failure = error }
            }
        }
        throw failure
    }

    /// Returns the wrapped keyrings, and the offset at which the snapshot starts.
    private static func readKeyrings(_ path: String) throws(SnapshotError) -> (keyrings: [[UInt8]], imageOffset: Int) {
        let input = try SnapshotInput(path: path)
        let fileMagic = try input.read(magic.count)
        guard fileMagic == magic || fileMagic == multiKeyringMagic else { throw .notASnapshot }
        var keyrings: [[UInt8]] = []
        while keyrings.count < keyringsMax, let keys = try readKeyring(input) {
            keyrings.append(keys)
            if fileMagic == magic { break }
        }
        return (keyrings, Int(input.byteCount))
    }

    /// - Returns: Nil after the last keyring.
    private static func readKeyring(_ input: SnapshotInput) throws(SnapshotError) -> [UInt8]? {
        let length = try input.read(lengthByteCount)
        guard length.count == lengthByteCount else { throw .truncated }
        let count = length.reduce(0) { $0 << 8 | Int($1) }
        guard count > 0 else { return nil }
        guard count <= keyringByteCountMax else { throw .altered(frame: 0) }
        let keys = try input.read(count)
        guard keys.count == count else { throw .truncated }
        return keys
    }

    /// Reads the snapshot's authenticated header.
    package func header() throws(SnapshotError) -> SnapshotHeader {
        try SnapshotReader(path: path, offset: snapshotOffset, keyring: keyring).head.header
    }

    /// Reads and verifies the whole file, as a restore does.
    ///
    /// - Parameter decryptsRows: Whether to decrypt every sealed row. Pass false if only some rows will be read, so
    ///   that damage to others does not matter.
    package func verify(schema: Schema, decryptsRows: Bool = true) throws(SnapshotError) -> SnapshotSummary {
        try SnapshotFile.verify(
            try SnapshotReader(path: path, offset: snapshotOffset, keyring: keyring), schema: schema,
            decryptsRows: decryptsRows)
    }

    /// Streams a snapshot as a backup to a destination that cannot be read back, and verifies it on the way.
    ///
    /// - Parameter snapshot: The descriptor to read the snapshot from.
    /// - Parameter output: A pipe, a device, or a file that is already open.
    /// - Parameter seals: The seals that can open the backup, besides the keyring's own.
    package static func send(
        snapshot: CInt, to output: CInt, keyring: Keyring, seals: [RootSeal], schema: Schema
    ) throws(SnapshotError) -> SnapshotSummary {
        let input = try SnapshotInput(stream: snapshot, copyingTo: output, after: preamble(keyring, seals))
        return try SnapshotFile.verify(try SnapshotReader(input, keyring: keyring), schema: schema)
    }

    /// Calls `visit` with every row; see ``SnapshotReader/readRows(_:)``.
    package func readRows(_ visit: (_ table: Int, _ key: RawSpan, _ value: RawSpan) throws -> Void) throws
        -> SnapshotSummary
    {
        try SnapshotReader(path: path, offset: snapshotOffset, keyring: keyring).readRows(visit)
    }

    /// Returns the bytes that precede the snapshot: the magic and the keyrings.
    fileprivate static func preamble(_ keyring: Keyring, _ seals: [RootSeal]) -> [UInt8] {
        func field(_ bytes: [UInt8]) -> [UInt8] {
            withUnsafeBytes(of: UInt32(bytes.count).bigEndian) { [UInt8]($0) } + bytes
        }
        let otherSeals = seals.filter { $0 != keyring.rootSeal }
        guard !otherSeals.isEmpty else { return magic + field(keyring.encoded) }
        return multiKeyringMagic + field(keyring.encoded) + otherSeals.flatMap { field(keyring.encoded(under: $0)) }
            + field([])
    }
}

/// Writes a backup with mode 0600, and gives it its final name only after reading it back and verifying it. Not
/// thread-safe.
///
/// Until then, and after an error, an existing file of that name is left untouched.
package final class BackupWriter {
    private let path: String
    private let output: SnapshotOutput
    private let keyring: Keyring
    private let preamble: [UInt8]

    /// - Parameter seals: The seals that can open the backup, besides the keyring's own.
    /// - Throws: ``SnapshotError/file(_:)``.
    package init(path: String, keyring: Keyring, seals: [RootSeal] = []) throws(SnapshotError) {
        self.path = path
        self.keyring = keyring
        preamble = Backup.preamble(keyring, seals)
        do throws(FileFailure) {
            output = try SnapshotOutput(path: path)
            try output.write(preamble)
        } catch { throw .file(error) }
    }

    /// Appends the next bytes of the snapshot.
    ///
    /// - Throws: ``SnapshotError/file(_:)``.
    package func write(_ bytes: [UInt8]) throws(SnapshotError) {
        do throws(FileFailure) { try output.write(bytes) } catch { throw .file(error) }
    }

    /// - Parameter seal: Used to open the written file's keys, as a restore would; nil if no seal key is available.
    /// - Throws: The errors of ``Backup/init(path:seal:)`` and ``Backup/verify(schema:)``.
    package func finish(seal: SealKey?, schema: Schema) throws -> SnapshotSummary {
        do throws(FileFailure) { try output.synchronize() } catch { throw SnapshotError.file(error) }
        output.dropCache()
        let summary: SnapshotSummary
        do {
            let temporaryPath = output.temporaryPath
            guard try SnapshotInput(path: temporaryPath).read(preamble.count) == preamble else {
                throw SnapshotError.altered(frame: 0)
            }
            summary = try
                (seal.map { try Backup(path: temporaryPath, seal: $0) } ?? Backup(path: temporaryPath, keyring: keyring))
                .verify(schema: schema)
        } catch SnapshotError.file(let failure) {
            // Reports the final path, since the user does not know the temporary one.
            throw SnapshotError.file(FileFailure(operation: failure.operation, path: path, errno: failure.errno))
        }
        do throws(FileFailure) { _ = try output.publish() } catch { throw SnapshotError.file(error) }
        return summary
    }
}
