internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import Keyring
internal import Node
internal import Operator
internal import State

/// Reads the cluster's backup through a running node, which alone knows the store and its credentials.
enum BackupReadRequest: AdminRequestEnum {
    /// The answer's body is a ``Location``.
    case locate
    /// The answer's body is a list of ``File``.
    case listSnapshots(prefix: String)
    /// The answer's body is the file.
    case readSnapshot(name: String)
    /// The answer's body is a list of names.
    case listChangeFiles(prefix: String, after: String)
    /// The answer's body is the file.
    case readChangeFile(name: String)

    struct Location: Codable {
        let address: String
        /// The name prefix of the current schedule's files.
        let timeline: String
        /// Covers every write that the cluster has confirmed.
        let committedIndex: UInt64
    }

    struct File: Codable {
        let name: String
        let bytes: Int
    }

    static var jsonWrapperKey: String? { "readBackup" }

    /// The node downloads a snapshot from S3 completely before it sends the first byte.
    var timeoutSeconds: Int { if case .readSnapshot = self { 7_200 } else { 300 } }

    /// Audits only the reads of snapshots, since change files cannot be restored without one.
    var auditFields: AuditFields? {
        guard case .readSnapshot(let name) = self else { return nil }
        return AuditFields(.read, BackupsAuditAction.readBackup, ["snapshot": name])
    }

    func answer(with handler: BackupHandler) async throws -> AdminHandler.Response {
        let store = try handler.snapshots.requireSnapshotStore()
        let state = handler.snapshots.store
        func validatedFileName(_ name: String) throws(CommandFailure) -> String {
            guard name.hasPrefix(SnapshotName.commonPrefix(cluster: state.keyring.clusterID)),
                !name.utf8.contains(UInt8(ascii: "/"))
            else { throw CommandFailure("'\(name)' is not a file of this cluster's backup") }
            return name
        }
        switch self {
        case .locate:
            try await handler.clusterMember.catchUp()
            guard let start = try state.backups.record().scheduledAt else {
                throw CommandFailure("the cluster has no snapshot schedule")
            }
            let schedule = SnapshotName(cluster: state.keyring.clusterID, scheduledAt: start)
            let index = try state.committedIndex()
            await handler.snapshots.flush(through: index)
            return .init(
                json: Location(
                    address: store.address, timeline: schedule.prefix, committedIndex: index))
        case .listSnapshots(let prefix):
            return .init(
                json: try await store.list(try validatedFileName(prefix)).map {
                    File(name: $0.name, bytes: $0.byteCount)
                })
        case .readSnapshot(let name):
            let snapshot = try await store.fetch(try validatedFileName(name))
            _ = try await SharedDirectory.runWithTimeout { try Backup.keyrings(path: snapshot.path) }
            return .init(stream: { stream in
                defer { withExtendedLifetime(snapshot) {} }
                let input = try SnapshotInput(path: snapshot.path)
                while !stream.isEnded, case let chunk = try input.read(256 << 10), !chunk.isEmpty { stream.send(chunk) }
            })
        case .listChangeFiles(let prefix, let start):
            let files = try await store.listChangeFiles(try validatedFileName(prefix), after: start)
            return .init(json: ChangeFile.namesForReplay(of: files))
        case .readChangeFile(let name):
            do {
                let content = try await store.readChangeFile(try validatedFileName(name))
                return .init(body: SecretBytes(copying: content.span.bytes))
            } catch let failure as StoreAccessFailure {
                throw CommandFailure(failure.description)
            }
        }
    }
}
