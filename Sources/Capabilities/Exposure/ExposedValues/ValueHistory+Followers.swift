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
