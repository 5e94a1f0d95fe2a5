internal import AWSClient
internal import Crypto
internal import Encodings
internal import FoundationEssentials
internal import JSON
internal import RotationClient
internal import ValueScanning

/// Gives the pending login to the secret's ``LoginFollowers``. This comes before the secret's own label moves, since
/// the cluster repeats the step only until then.
extension RotatingSecret {
    /// Keeps a follower's new version until it is current.
    private static let draftLabel = "CONCLAVE_ROTATION"
    private static let attemptsMax = 3
    /// The errors that another attempt would meet again. Any other error repeats the step.
    private static let lastingErrors: Set<String> = [
        "AccessDeniedException", "DecryptionFailure", "EncryptionFailure", "InvalidParameterException",
        "InvalidRequestException", "LimitExceededException", "ResourceNotFoundException",
    ]

    /// Skips a follower that cannot be written. The cluster reports it, from the follower's versions.
    func updateFollowers() async throws {
        guard let shape = try? shape, let followers = shape.followers, let owner = ARN(secretID),
            owner.resource(after: "secret:").flatMap({ LoginFollowers.Secret($0) })?.name == followers.owner,
            let pending = try await pendingValue()
        else { return }
        let login = try login(in: pending)
        for follower in followers.secrets {
            let arn = follower.arn(partition: owner.partition, region: owner.region, account: owner.account)
            do { try await update(follower: arn, to: login, shape) } catch let failure as FunctionFailure
                where Self.lastingErrors.contains(failure.type)
            {}
        }
    }

    /// Leaves a value alone that names another user or server, or has a password of its own.
    private func update(follower arn: String, to login: DatabaseLogin, _ shape: LoginShape) async throws {
        for _ in 1...Self.attemptsMax {
            let answer = try await secrets.call("GetSecretValue") { $0.member("SecretId", arn) }
            guard let old = answer.value, let version = answer.json?["VersionId"]?.text,
                let url = shape.followerURL(old.bytes, of: login), let new = url.follower(of: login)
            else { return }
            if new.hasSameBytes(as: old.bytes) {
                let isDraft = answer.json?.list("VersionStages").contains { $0.text == Self.draftLabel } == true
                if isDraft { await removeDraftLabel(from: version, of: arn) }
                return
            }
            guard try await hasHadLogin(of: url, shape) else { return }
            if try await replace(version, of: arn, with: FetchedSecretValue(isText: old.isText, bytes: new)) { return }
        }
    }

    /// A follower that has missed rotations has the login of an earlier version.
    private func hasHadLogin(of url: DatabaseURL, _ shape: LoginShape) async throws -> Bool {
        func isMatch(_ value: SecretBytes) -> Bool { shape.credentials(in: value).map(url.hasLogin) == true }
        if isMatch(try await currentBytes()) { return true }
        return try await newestValues { $0.contains(where: isMatch) }.contains(where: isMatch)
    }

    /// PutSecretValue has no condition but moving a label does, so the value is written as a draft first.
    ///
    /// - Returns: False if the move was refused, as it is once `version` is no longer current.
    private func replace(_ version: String, of arn: String, with value: FetchedSecretValue) async throws -> Bool {
        let draft = UUID().uuidString.lowercased()
        try await secrets.call("PutSecretValue") { json in
            json.member("SecretId", arn)
            json.member("ClientRequestToken", draft)
            if value.isText {
                json.member("SecretString", secretText: value.bytes)
            } else {
                json.member("SecretBinary", base64: value.bytes)
            }
            json.array("VersionStages", [Self.draftLabel]) { $0.string($1) }
        }
        var failure: (any Error)?
        do {
            try await secrets.call("UpdateSecretVersionStage") { json in
                json.member("SecretId", arn)
                json.member("VersionStage", "AWSCURRENT")
                json.member("MoveToVersionId", draft)
                json.member("RemoveFromVersionId", version)
            }
        } catch { failure = error }
        await removeDraftLabel(from: draft, of: arn)
        guard let failure else { return true }
        guard (failure as? FunctionFailure)?.type == "InvalidParameterException" else { throw failure }
        return false
    }

    /// Ignores errors: a leftover label is harmless, and the next rotation moves it.
    private func removeDraftLabel(from version: String, of arn: String) async {
        _ = try? await secrets.call("UpdateSecretVersionStage") { json in
            json.member("SecretId", arn)
            json.member("VersionStage", Self.draftLabel)
            json.member("RemoveFromVersionId", version)
        }
    }
}
