internal import AWSClient
package import LMDB
internal import RotationClient
internal import Secrets
internal import State

/// What a built-in database function does to the current login. These functions deviate from AWS's rules for labels:
/// an edit of the secret does not end their rotation, since the database may have the pending password.
enum DatabaseFunctionKind {
    /// The current password stops working in `setSecret`.
    case replacesPassword
    /// The current login keeps working beside the pending one.
    case addsLogin
    /// An administrator ends the user's password and sessions in `setSecret`. No application is locked out by that.
    case endsPersonalLogin

    /// Whether the login is one that applications share.
    var isShared: Bool { self != .endsPersonalLogin }

    /// Part of `apply`, so a new handler needs a feature level.
    init?(handler: String) {
        switch handler {
        case "conclave.postgresql-single-user", "conclave.mysql-single-user": self = .replacesPassword
        case "conclave.postgresql-alternating-users", "conclave.mysql-alternating-users", "conclave.valkey":
            self = .addsLogin
        case "conclave.postgresql-personal-user", "conclave.mysql-personal-user": self = .endsPersonalLogin
        default: return nil
        }
    }
}

/// What a secret's rotation does to open sessions.
package enum LoginKind: Sendable {
    /// The rotation ends the user's sessions.
    case personal
    /// The function changes a password on some server, where sessions outlast it.
    case shared
}

extension RotationQueries {
    /// Returns nil if the secret has no function, or one that only generates values.
    package func loginKind(of rotation: SecretRotation, in txn: borrowing some Transaction & ~Copyable) throws
        -> LoginKind?
    {
        guard let source = rotation.functionSource else { return nil }
        return try loginKind(rotatedBy: source, in: txn)
    }

    func loginKind(rotatedBy source: RegionalFunctionKey, in txn: borrowing some Transaction & ~Copyable) throws
        -> LoginKind?
    {
        guard let handler = try handler(of: source, in: txn), handler != BuiltInFunction.generated.handler else {
            return nil
        }
        return DatabaseFunctionKind(handler: handler) == .endsPersonalLogin ? .personal : .shared
    }

    /// Returns nil unless a built-in database function rotates the secret, or did before a takeover.
    func databaseFunctionKind(
        of rotation: SecretRotation, in txn: borrowing some Transaction & ~Copyable
    ) throws -> DatabaseFunctionKind? {
        guard let source = rotation.functionSource else { return nil }
        return try handler(of: source, in: txn).flatMap(DatabaseFunctionKind.init)
    }

    /// Whether a built-in function rotates a login that applications share, or did before a takeover.
    func rotatesSharedLogin(_ rotation: SecretRotation, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        try databaseFunctionKind(of: rotation, in: txn)?.isShared == true
    }

    /// Whether a write by hand queues a login check, and a refused login is a lockout. A rotation that is off is
    /// watched during a lockout, so that a corrected value ends it.
    func watchesLogin(
        of rotation: SecretRotation, at level: FeatureLevel, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        guard level >= .v0_13 else { return false }
        if rotation.settings?.isEnabled == true || level >= .v0_14 && rotation.isLockedOut {
            return try rotatesSharedLogin(rotation, in: txn)
        }
        guard level >= .v0_14, rotation.dormancy == nil, rotation.unfinishedPasswordEvent != nil else { return false }
        return try databaseFunctionKind(of: rotation, in: txn) == .replacesPassword
    }

    private func handler(of source: RegionalFunctionKey, in txn: borrowing some Transaction & ~Copyable) throws
        -> String?
    {
        try function(of: source, in: txn)?.content.handler
    }

    /// Prefers the copy of another region's function to this region's function of that name.
    func function(of source: RegionalFunctionKey, in txn: borrowing some Transaction & ~Copyable) throws
        -> LambdaFunction?
    {
        var function: LambdaFunction?
        if source.region != store.scope.region { function = try store.functions.functionCopy(source, in: txn) }
        if function == nil, let stored = try store.get(StoredFunction.key(source.key), in: txn) {
            function = try LambdaFunction(stored, of: source.key.account, in: store.scope)
        }
        return function
    }
}

extension Transition {
    /// Returns nil if AWS's rules apply to the rotation, as they do to all rotations before level `.v0_12`.
    func databaseFunctionKind(for rotation: SecretRotation, in txn: borrowing WriteTransaction) throws
        -> DatabaseFunctionKind?
    {
        guard mutation.level >= .v0_12 else { return nil }
        return try store.rotations.databaseFunctionKind(of: rotation, in: txn)
    }

    /// Makes all ways to replace a login's current value alike: an unfinished rotation keeps AWSPENDING, and a finished
    /// one loses it. After two edits, a leftover label would look like an unfinished rotation.
    func adjustPendingLabel(of record: inout SecretRecord, formerHolder: VersionID, in txn: borrowing WriteTransaction)
        throws
    {
        guard let rotation = try store.rotations.rotation(of: record.number, in: txn), rotation.run?.isTest != true,
            try databaseFunctionKind(for: rotation, in: txn) != nil, let index = record.index(of: formerHolder)
        else { return }
        let holder = record.version(labelled: .pending)?.id
        if rotation.run == nil, record.versions[index].labels.contains(.previous) {
            if holder == formerHolder { record.detach(.pending) }
        } else if holder == nil, rotation.run != nil || rotation.dormancy != nil {
            record.attach(.pending, to: index)
        }
    }
}

extension RotationRun {
    /// Whether the run has written this version, as its first or as a ``PendingRevision``.
    func owns(_ version: VersionID?, at level: FeatureLevel) -> Bool {
        guard let version, level >= .v0_12 else { return version == token }
        return PendingRevision.isVersion(version.rawValue, of: token.rawValue)
    }
}
