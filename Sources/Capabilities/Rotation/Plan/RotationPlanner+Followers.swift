internal import API
internal import Access
internal import Crypto
internal import Policies
internal import RotationClient
internal import Secrets
internal import State

/// The secrets that a new function would list in its ``LoginFollowers``.
struct PlannedFollowers: Sendable {
    /// The URLs that the next rotation writes.
    var live: [LoginFollowers.Secret] = []
    /// They stay listed, so that they follow again once they are restored.
    var deleted: [LoginFollowers.Secret] = []
    /// Listed secrets that the caller may not read.
    var unreadable: [String] = []
}

extension RotationPlanner {
    /// Refuses a follower, unless its owner's rotation is off and it has a function of its own.
    func refuseFollower() async throws {
        let address = SecretAddress(key: result.arn.secretKey, suffix: result.arn.suffix)
        let owner = try await secrets.perform {
            try $0.read { try $0.secrets.record(at: address).flatMap($0.rotations.owner(ofFollower:)) }
        }
        guard let owner, owner.rotation.isEnabledOrDormant || situation.function == nil else { return }
        let name = owner.record.name.rawValue
        throw LoginRefusal(.owner, "This URL rotates with \(name). Rotate that secret instead.", members: [name])
    }

    /// Adds the copies that can follow to the shape's list. A listed secret that no longer follows changes nothing, so
    /// that it never makes a plain rotation ask for consent.
    mutating func findFollowers(of planned: RotationPlan.Login, _ shape: inout LoginShape) async throws {
        let present = present?.shape?.followers.flatMap { $0.owner == name ? $0 : nil }
        let listed = present?.secrets ?? []
        if !situation.keepsFunction { shape.followers = present }
        let mayChange = !situation.keepsFunction && !(input.isForced && self.present?.shape != nil)
        var candidates: [LoginFollowers.Secret] = []
        for copy in result.copySearch.copies where mayChange && copy.canFollow && copy.age != .ended {
            let address = SecretName(copy.name).map {
                SecretAddress(key: SecretKey(account: result.arn.account, name: $0))
            }
            if let record = try await record(at: address) { candidates.append(LoginFollowers.Secret(record)) }
        }
        var elsewhere: [LoginPlace] = []
        for secret in listed + candidates.filter({ !listed.contains($0) })
        where !shape.isNotCopy(secret.name, member: nil) {
            guard let record = try await record(at: secret.address(in: result.arn.account)),
                record.rotation?.settings?.isEnabled != true
            else { continue }
            guard record.deletion == nil else {
                result.followers.deleted.append(secret)
                continue
            }
            guard let value = try await secrets.values(of: [secret.name])[secret.name] else {
                result.followers.unreadable.append(secret.name)
                continue
            }
            if let url = shape.followerURL(value, of: planned.login) {
                if mayChange, planned.alternates, url.parts.omitsDatabase {
                    throw LoginRefusal.noDatabase.about(secret.name)
                }
                result.followers.live.append(secret)
            } else if candidates.contains(secret), let url = try? DatabaseURL(value),
                !shape.isSameDatabase(url.parts, as: planned.login)
            {
                elsewhere.append((secret.name, url.parts))
            }
        }
        if let former = result.formerLogin?.server.description,
            let place = elsewhere.first(where: { $0.parts.isAt(former) })
        {
            throw LoginRefusal(
                .address,
                "\(place.name) still names the former server, \(former). Store the new address there too, with "
                    + "'conclave secret edit \(place.name)'. Confirm the former address only if it still leads to this database.",
                members: [place.parts.address])
        }
        guard elsewhere.isEmpty else { throw LoginRefusal.otherAddresses(elsewhere) }
        let isRuledOut = listed.contains { shape.isNotCopy($0.name, member: nil) }
        guard mayChange, isRuledOut || !Set(result.followers.live).isSubset(of: listed) else { return }
        guard situation.canBind else {
            throw LoginRefusal(
                .copies, "The password has copies. URLs in this folder can rotate with it once every node is upgraded.")
        }
        try listFollowers(in: &shape)
    }

    /// Lists exactly the planned followers for a new function. Its role may write them, so the caller must be able to.
    mutating func authorizeFollowers(_ shape: inout LoginShape) async throws {
        try listFollowers(in: &shape)
        var denied = result.followers.unreadable.first
        for secret in shape.followers?.secrets ?? [] where denied == nil {
            if try await !mayWrite(secret) { denied = secret.name }
        }
        guard let denied else { return }
        throw LoginRefusal(
            .rights,
            "You may not read and write \(denied), which has this login too and must rotate with it. Ask for those "
                + "rights, or ask an administrator to set the rotation up.")
    }

    private mutating func listFollowers(in shape: inout LoginShape) throws(LoginRefusal) {
        let secrets = result.followers.live + result.followers.deleted
        shape.followers = LoginFollowers(of: name, secrets)
        guard shape.followers == nil, !secrets.isEmpty else { return }
        result.followers.live = []
        throw LoginRefusal(
            .copies,
            "Too many URLs have this login. At most \(LoginFollowers.countMax) can rotate with it, and their names may have "
                + "\(LoginFollowers.byteCountMax) bytes together.")
    }

    private func record(at address: SecretAddress?) async throws -> SecretRecord? {
        guard let address else { return nil }
        return try await secrets.perform { try $0.read { try $0.secrets.record(at: address) } }
    }

    private func mayWrite(_ secret: LoginFollowers.Secret) async throws -> Bool {
        try await secrets.perform { [account = result.arn.account] call in
            guard let resource = secret.address(in: account).flatMap(call.resource(ofSecret:)) else {
                return .now(false)
            }
            let check = try call.services.authorizer.check(resource, call)
            let operations = ["GetSecretValue", "PutSecretValue", "UpdateSecretVersionStage"]
            return .now(try operations.allSatisfy { try check.isAllowed(Action("secretsmanager:\($0)")) })
        }
    }
}
