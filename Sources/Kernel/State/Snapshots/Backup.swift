internal import Files
package import Keyring

/// A backup of a cluster in one file: its keys, as they lie on the disks of its nodes, and an image of its state.
///
///     "conclave-backup-2\n" | length (4) | keyring file | ... | 0 (4) | image
///     "conclave-backup-1\n" | length (4) | keyring file | image
///
/// The keys are wrapped, so nothing in it opens without the seal key of one of those nodes. The first is the one that saved it; while it knows of no
/// other, it writes the second form, which earlier releases read. Safe from any thread.
package struct Backup: Sendable {
    static let magic = [UInt8]("conclave-backup-1\n".utf8)
    static let magicOfMany = [UInt8]("conclave-backup-2\n".utf8)
    private static let lengthByteCount = 4
    /// Longest keyring file, in bytes.
    private static let keyringByteCountMax = 4 << 20
    private static let keyringsMax = 10_000

    package let path: String
    /// The keys of the cluster.
    package let keyring: Keyring
    let imageOffset: Int

    /// Opens the keys, which are authentic; nothing is known about the rest of the file.
    ///
    /// - Throws: ``SnapshotError``; `KeyringError`: `wrongSeal`, or `notAuthentic` for keys that were altered.
    package init(path: String, seal: SealKey) throws {
        let (keyrings, offset) = try Self.readKeys(path)
        self.init(path: path, keyring: try Self.open(keyrings, from: path, seal), imageOffset: offset)
    }

    /// The same for whoever has the cluster's keys already, and so needs no seal of the node that saved it.
    ///
    /// - Throws: ``SnapshotError``; ``SnapshotError/foreign(what:found:expected:)`` for one of another cluster.
    package init(path: String, keyring: Keyring) throws(SnapshotError) {
        let (_, offset) = try Self.readKeys(path)
        // The image's header names its cluster.
        _ = try SnapshotReader(path: path, offset: offset, keyring: keyring)
        self.init(path: path, keyring: keyring, imageOffset: offset)
    }

    private init(path: String, keyring: Keyring, imageOffset: Int) {
        self.path = path
        self.keyring = keyring
        self.imageOffset = imageOffset
    }

    /// The keyrings in a file, which say what seals open it.
    package static func keyrings(path: String) throws -> [SealedKeyring] {
        try readKeys(path).keyrings.compactMap { try? SealedKeyring($0, from: path) }
    }

    /// Opens the one of the seal's node. Of the others, each is under another key, and perhaps under another kind of seal.
    private static func open(_ keyrings: [[UInt8]], from path: String, _ seal: SealKey) throws(KeyringError) -> Keyring {
        var failure = KeyringError.wrongSeal
        for keys in keyrings {
            do throws(KeyringError) { return try Keyring.open(keys, from: path, seal: seal) } catch { if error != .wrongSeal { failure = error } }
        }
        throw failure
    }

    /// The wrapped keys, and where the image begins.
    private static func readKeys(_ path: String) throws(SnapshotError) -> (keyrings: [[UInt8]], imageOffset: Int) {
        let input = try SnapshotInput(path: path)
        let beginning = try input.read(magic.count)
        guard beginning == magic || beginning == magicOfMany else { throw .notASnapshot }
        var keyrings: [[UInt8]] = []
        while keyrings.count < keyringsMax, let keys = try readKeyring(input) {
            keyrings.append(keys)
            if beginning == magic { break }
        }
        return (keyrings, Int(input.byteCount))
    }

    /// - Returns: Nil behind the last one.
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

    /// Reads the whole file, as a restore does, and checks everything in it.
    ///
    /// - Parameter opensRows: False for a reader of single rows, which damage to other rows does not concern.
    package func verify(schema: Schema, opensRows: Bool = true) throws(SnapshotError) -> SnapshotSummary {
        try SnapshotFile.verify(try SnapshotReader(path: path, offset: imageOffset, keyring: keyring), schema: schema, opensRows: opensRows)
    }

    /// Passes an image on as a backup, to something that cannot be read back, and checks everything in it on the way.
    ///
    /// - Parameters:
    ///   - image: Where the image arrives.
    ///   - output: A pipe, a device, a file that others opened.
    ///   - seals: Those that open it, besides the keyring's own.
    package static func send(
        image: CInt, to output: CInt, keyring: Keyring, seals: [RootSeal], schema: Schema
    ) throws(SnapshotError) -> SnapshotSummary {
        let input = try SnapshotInput(stream: image, copyingTo: output, after: beginning(keyring, seals))
        return try SnapshotFile.verify(try SnapshotReader(input, keyring: keyring), schema: schema)
    }

    /// Calls `visit` with every row; see ``SnapshotReader/readRows(_:)``.
    package func readRows(_ visit: (_ table: Int, _ key: RawSpan, _ value: RawSpan) throws -> Void) throws -> SnapshotSummary {
        try SnapshotReader(path: path, offset: imageOffset, keyring: keyring).readRows(visit)
    }

    /// What stands before the image.
    fileprivate static func beginning(_ keyring: Keyring, _ seals: [RootSeal]) -> [UInt8] {
        func field(_ bytes: [UInt8]) -> [UInt8] { withUnsafeBytes(of: UInt32(bytes.count).bigEndian) { [UInt8]($0) } + bytes }
        let others = seals.filter { $0 != keyring.rootSeal }
        guard !others.isEmpty else { return magic + field(keyring.encoded) }
        return magicOfMany + field(keyring.encoded) + others.flatMap { field(keyring.encoded(under: $0)) } + field([])
    }
}

extension StateStore {
    /// Replaces the whole state by that of a backup; see ``install(snapshot:)``.
    ///
    /// - Throws: Also ``StateDamage``, after the installation, if an earlier release has saved a damaged state.
    @discardableResult
    package func install(_ backup: Backup) throws -> SnapshotSummary {
        try checkRows(installedFrom: try install(snapshot: backup.path, offset: backup.imageOffset))
    }
}

/// Writes a backup, of mode 0600, that gets its name once it has been read back and is whole. Belongs to one thread.
///
/// Until then, and after an error, an older file of that name stays as it is.
package final class BackupWriter {
    private let path: String
    private let output: SnapshotOutput
    private let keyring: Keyring
    private let beginning: [UInt8]

    /// - Parameter seals: Those that open it, besides the keyring's own.
    /// - Throws: ``SnapshotError/file(_:)``.
    package init(path: String, keyring: Keyring, seals: [RootSeal] = []) throws(SnapshotError) {
        self.path = path
        self.keyring = keyring
        beginning = Backup.beginning(keyring, seals)
        do throws(FileFailure) {
            output = try SnapshotOutput(path: path)
            try output.write(beginning)
        } catch { throw .file(error) }
    }

    /// Takes the next bytes of the image.
    ///
    /// - Throws: ``SnapshotError/file(_:)``.
    package func write(_ bytes: [UInt8]) throws(SnapshotError) {
        do throws(FileFailure) { try output.write(bytes) } catch { throw .file(error) }
    }

    /// - Parameter seal: Opens the keys of the written file, as a restore would; nil where none is at hand.
    /// - Throws: As ``Backup/init(path:seal:)`` and ``Backup/verify(schema:)``.
    package func finish(seal: SealKey?, schema: Schema) throws -> SnapshotSummary {
        do throws(FileFailure) { try output.synchronize() } catch { throw SnapshotError.file(error) }
        output.dropCache()
        let summary: SnapshotSummary
        do {
            let draft = output.temporaryPath
            guard try SnapshotInput(path: draft).read(beginning.count) == beginning else { throw SnapshotError.altered(frame: 0) }
            summary = try (seal.map { try Backup(path: draft, seal: $0) } ?? Backup(path: draft, keyring: keyring)).verify(schema: schema)
        } catch SnapshotError.file(let failure) {
            // Nobody knows the draft by its path.
            throw SnapshotError.file(FileFailure(operation: failure.operation, path: path, errno: failure.errno))
        }
        do throws(FileFailure) { _ = try output.publish() } catch { throw SnapshotError.file(error) }
        return summary
    }
}
