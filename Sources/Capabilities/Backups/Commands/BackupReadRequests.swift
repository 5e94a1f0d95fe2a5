internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import Keyring
internal import Node
internal import Operator
internal import State

// These requests read the cluster's backup through a running node, which alone knows the store and its credentials.
// Only the reads of snapshots are audited, since change files cannot be restored without one.

struct LocateBackupRequest: AdminRequest {
    struct Answer: Codable {
        let address: String
        /// The name prefix of the current schedule's files.
        let timeline: String
        /// Covers every write that the cluster has confirmed.
        let committedIndex: UInt64
    }

    static let path = ["readBackup", "_0", "locate"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 300 }
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> Answer {
        let store = try node.snapshots.requireSnapshotStore()
        try await node.member.catchUp()
        guard let start = try node.store.backups.record().scheduledAt else {
            throw CommandFailure("the cluster has no snapshot schedule")
        }
        let schedule = SnapshotName(cluster: node.store.keyring.clusterID, scheduledAt: start)
        let index = try node.store.committedIndex()
        try await node.snapshots.flush(through: index)
        return Answer(address: store.address, timeline: schedule.prefix, committedIndex: index)
    }
}

struct ListSnapshotFilesRequest: AdminRequest {
    struct File: Codable {
        let name: String
        let bytes: Int
    }

    let prefix: String

    static let path = ["readBackup", "_0", "listSnapshots"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 300 }
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> [File] {
        let store = try node.snapshots.requireSnapshotStore()
        return try await store.list(try node.validatedFileName(prefix)).map { File(name: $0.name, bytes: $0.byteCount) }
    }
}

struct ReadSnapshotFileRequest: AdminRequest {
    let name: String

    static let path = ["readBackup", "_0", "readSnapshot"]
    static let impact = AdminImpact.harmless
    /// The node downloads a snapshot from S3 completely before it sends the first byte.
    var timeoutSeconds: Int { 7_200 }
    var auditFields: AuditFields? { AuditFields(.read, BackupsAuditAction.readBackup, ["snapshot": name]) }

    func answer(on node: NodeContext) async throws -> AdminStream.Body {
        let store = try node.snapshots.requireSnapshotStore()
        let snapshot = try await store.fetch(try node.validatedFileName(name))
        _ = try await SharedDirectory.runWithTimeout { try Backup.keyrings(path: snapshot.path) }
        return { stream in
            defer { withExtendedLifetime(snapshot) {} }
            let input = try SnapshotInput(path: snapshot.path)
            while !stream.isEnded, case let chunk = try input.read(256 << 10), !chunk.isEmpty { stream.send(chunk) }
        }
    }
}

struct ListChangeFilesRequest: AdminRequest {
    let prefix: String
    let after: String

    static let path = ["readBackup", "_0", "listChangeFiles"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 300 }
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> [String] {
        let store = try node.snapshots.requireSnapshotStore()
        let files = try await store.listChangeFiles(try node.validatedFileName(prefix), after: after)
        return ChangeFile.namesForReplay(of: files)
    }
}

struct ReadChangeFileRequest: AdminRequest {
    let name: String

    static let path = ["readBackup", "_0", "readChangeFile"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 300 }
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> SecretBytes {
        let store = try node.snapshots.requireSnapshotStore()
        do {
            let content = try await store.readChangeFile(try node.validatedFileName(name))
            return SecretBytes(copying: content.span.bytes)
        } catch let failure as StoreAccessFailure {
            throw CommandFailure(failure.description)
        }
    }
}

extension NodeContext {
    fileprivate func validatedFileName(_ name: String) throws(CommandFailure) -> String {
        guard name.hasPrefix(SnapshotName.commonPrefix(cluster: store.keyring.clusterID)),
            !name.utf8.contains(UInt8(ascii: "/"))
        else { throw CommandFailure("'\(name)' is not a file of this cluster's backup") }
        return name
    }
}
