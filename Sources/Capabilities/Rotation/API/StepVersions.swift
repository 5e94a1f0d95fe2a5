internal import JSON
internal import LMDB
internal import RotationClient
internal import Secrets
internal import State

/// The versions that a rotation step works with, as they are when a runner claims it.
struct StepVersions {
    /// The event's `ClientRequestToken`: the rotation's token, or its newest ``PendingRevision``.
    private(set) var version: VersionID
    /// Nil unless the function may write a revision.
    private var revisionPrefix: String?
    /// The versions that have lost AWSPENDING, and whose password the database may have.
    private var abandonedVersions: [VersionID] = []
    /// Whether the current version is newer than the pending one.
    private var isEdited = false
    /// Whether `version` belongs to a personal login, and somebody other than this rotation's function has written it.
    private var isForeign = false

    /// - Parameter author: The ARN under which the function writes versions.
    init(token: VersionID, of secret: SecretAddress, author: String, in store: StateStore) throws {
        version = token
        guard let record = try store.secrets.record(at: secret) else { return }
        let rotation = try store.rotations.report(of: record).rotation
        guard let run = rotation.run, run.token == token, !run.isTest else { return }
        let level = try store.level()
        let current = record.version(labelled: .current)
        let pending = record.version(labelled: .pending)
        version = [current, pending].compactMap { $0?.id }.first { run.owns($0, at: level) } ?? token
        let kind = try store.environment.read { txn in try store.rotations.databaseFunctionKind(of: rotation, in: txn) }
        guard kind != nil else { return }
        if kind == .endsPersonalLogin {
            // Any writer of the secret can choose a version's ID, or move AWSPENDING to a version that they have read.
            let owned = [current, pending].compactMap { $0 }.filter { run.owns($0.id, at: level) }
            let generated = owned.first { $0.author == author && $0.createdAt >= run.startedAt }
            version = generated?.id ?? version
            isForeign = generated == nil && !owned.isEmpty
            if isForeign { revisionPrefix = PendingRevision.idPrefix(for: token.rawValue) }
        }
        abandonedVersions = rotation.abandonedRotationEvents.map(\.token) + (version == token ? [] : [token])
        guard let current, let pending else { return }
        isEdited = current.createdAt > pending.createdAt
        // A version that somebody has staged by hand may differ on purpose, so only an edit revises it.
        let isRolledBack = record.version(labelled: .previous).map { $0.createdAt > current.createdAt } == true
        let isStaged = pending.createdAt < run.startedAt && !isEdited && !isRolledBack
        if !isStaged { revisionPrefix = PendingRevision.idPrefix(for: token.rawValue) }
    }

    func write(to json: inout JSONWriter) {
        json.member("RevisionPrefix", ifPresent: revisionPrefix)
        if isEdited { json.member("IsEdited", true) }
        if isForeign { json.member("IsForeign", true) }
        if !abandonedVersions.isEmpty {
            json.array("AbandonedVersionIds", abandonedVersions) { $0.string($1.rawValue) }
        }
    }
}
