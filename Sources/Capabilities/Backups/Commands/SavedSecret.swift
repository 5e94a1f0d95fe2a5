internal import ByteCodec
internal import LMDB
internal import Replicas
internal import Rotation
internal import Secrets
internal import State

/// A secret together with what other capabilities store about it.
struct SavedSecret: Sendable {
    var secret: WholeSecret
    var rotation: ReplicatedRotation?
    var isRotating: Bool
    var replicaRole: ReplicaRole

    /// What differs after the secret is created again.
    var restoreNotes: [String] {
        (rotation?.settings.isEnabled == true ? [Self.pausedRotationNote] : [])
            + (replicaRole == .primary ? ["its replicas are not restored"] : [])
    }

    static let pausedRotationNote = "its rotation is paused until you run 'conclave secret rotate'"
}

/// The encoding for a temporary file.
extension SavedSecret {
    func encode(to bytes: inout [UInt8]) {
        secret.encode(to: &bytes)
        bytes.write(optional: rotation) { $0.write($1) }
        bytes.write(isRotating)
        bytes.write(replicaRole.rawValue)
    }

    init(from reader: inout ByteReader, keysIn store: StateStore) throws {
        secret = try WholeSecret(from: &reader, keysIn: store)
        rotation = try reader.read()
        isRotating = try reader.flag()
        replicaRole = try reader.enumCase()
    }
}

extension SavedSecret {
    static func load(_ key: SecretKey, in store: StateStore) throws -> SavedSecret? {
        try store.environment.read { txn in try load(key, in: store, txn) }
    }

    static func load(_ key: SecretKey, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable) throws
        -> SavedSecret?
    {
        guard let record = try store.secrets.record(key, in: txn) else { return nil }
        let rotation = try store.rotations.rotation(of: record.number, in: txn)
        return SavedSecret(
            secret: try store.secrets.loadWholeSecret(record, in: txn), rotation: rotation?.replicatedRotation,
            isRotating: rotation?.run.map { !$0.isTest && $0.phase != .paused } ?? false,
            replicaRole: try store.replicas.replicaRole(of: record, in: txn))
    }
}
