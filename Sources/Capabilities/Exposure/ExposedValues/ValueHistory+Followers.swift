internal import Crypto
internal import Rotation
internal import RotationClient
internal import Secrets
internal import State

/// Whoever has read a follower knows its owner's password, so the owner decides which of its versions still work.
extension ExposureQueries {
    func owner(ofFollower arn: String) throws -> LoginOwner? {
        try secretKey(of: arn).flatMap { try store.secrets.record(at: SecretAddress(key: $0)) }
            .flatMap(store.rotations.owner(ofFollower:))
    }

    /// Returns the owner of a listed follower that has been destroyed, or has changed to another login, while a password
    /// that it had until the last access still works. Nothing else of the owner's value counts as known.
    func exposedOwner(ofFormerFollower arn: String, _ accessed: AccessedVersions) throws -> ExposedValue? {
        guard case .arn(let secret) = SecretIdentifier(arn, in: store.scope) else { return nil }
        let listed = LoginFollowers.Secret(name: secret.name.rawValue, suffix: secret.suffix.rawValue)
        guard let owner = try store.rotations.owners(listing: listed, in: secret.account).first,
            try self.owner(ofFollower: arn) == nil,
            var history = try valueHistory(of: store.secrets.arn(of: owner.record).description)
        else { return nil }
        let logins = history.versions.map { $0.value.flatMap(owner.shape.credentials) }
        let read = try valueHistory(of: arn)?.versions.filter { accessed.versionIDs.contains($0.id) } ?? []
        let login = history.versions.first(where: \.isCurrent)?.value.flatMap { try? owner.shape.read($0) }
        // No password decides this, since the answer would confirm a guess.
        let hadOtherLogins = read.allSatisfy { version in
            guard let value = version.value, let login else { return false }
            return owner.shape.followerURL(value, of: login) == nil
        }
        guard accessed.anyVersionUntil != nil || read.count < accessed.versionIDs.count || !hadOtherLogins else {
            return nil
        }
        history.logins.shape = LoginShape(form: .url)
        history.logins.isValkey = try store.rotations.loginHistory(of: owner.record.key).isValkey
        let template = try DatabaseURL(
            SecretBytes(utf8: "\(history.logins.isValkey ? "redis" : "mysql")://user:password@host"))
        history.versions = zip(history.versions, logins).map { version, login in
            ValueHistory.Version(
                id: version.id, createdAt: version.createdAt, labels: version.labels, isCurrent: version.isCurrent,
                value: login.map { template.writing(user: $0.user, password: $0.password) })
        }
        return ExposedValue(.anything(until: accessed.lastAccessedAt), of: history).flatMap {
            $0.state == .partlyChanged ? nil : $0
        }
    }

    /// Returns a follower's history with the versions that it has missed, because it was deleted or could not be
    /// written. They are the owner's later versions, in the follower's form.
    func history(_ history: ValueHistory, following owner: LoginOwner) throws -> ValueHistory {
        var result = history
        result.logins.shape = LoginShape(form: .url)
        result.logins.isValkey = try store.rotations.loginHistory(of: owner.record.key).isValkey
        guard let url = history.versions.first(where: \.isCurrent)?.value.flatMap({ try? DatabaseURL($0) }),
            let versions = try valueHistory(of: store.secrets.arn(of: owner.record).description)?.versions,
            let last = versions.lastIndex(where: { $0.value.flatMap(owner.shape.credentials).map(url.hasLogin) == true }
            ),
            versions[(last + 1)...].contains(where: \.isCurrent)
        else { return result }
        let own = history.versions.map {
            ValueHistory.Version(id: $0.id, createdAt: $0.createdAt, labels: [], isCurrent: false, value: $0.value)
        }
        let missed = versions[last...].map { version in
            let login = version.value.flatMap(owner.shape.credentials)
            return ValueHistory.Version(
                id: version.id, createdAt: version.createdAt, labels: version.labels, isCurrent: version.isCurrent,
                value: login.map { url.following(user: $0.user, password: $0.password) })
        }
        result.versions = own + missed
        return result
    }
}
