internal import AWSClient
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import JSON
internal import SecretReader

/// Keeps an import from replacing a rotated password with the one from before the rotation.
extension SecretImporter {
    /// What an import may do to a secret whose current value differs from the source's.
    enum Replacement {
        case allowed
        /// The secret rotates, but the source may well have its present password.
        case doubtful
        /// The secret is left alone, for this reason.
        case refused(reason: String)
    }

    /// - Parameter description: The secret's DescribeSecret response.
    mutating func judgeReplacement(
        of stored: FetchedSecretValue, with value: FetchedSecretValue, _ item: ImportItem, description: SecretsAnswer
    ) async throws -> Replacement {
        guard let json = description.json, json["RotationLambdaARN"] != nil else { return .allowed }
        let isEnabled = if case .bool(true)? = json["RotationEnabled"] { true } else { false }
        let login = try await cluster.rotatedLogin(named: item.name, arn: json["ARN"]?.text ?? "")
        guard login?.isShared == true || isEnabled else { return .allowed }
        guard !item.mayRotateAtSource, login?.isShared != false else { return .doubtful }
        // A JSON login's file may bring new settings, or a password that was changed in the database by hand. The same
        // benefit of the doubt goes to a secret whose function is unknown.
        if login == nil || Self.loginPassword(in: stored) != nil && Self.loginPassword(in: value) != nil,
            try await !hasEarlierPassword(value, than: stored, item.name)
        {
            return .doubtful
        }
        let name = item.name.asShellWord
        let advice =
            SecretObject(stored.bytes.withoutByteOrderMark) == nil
            ? "remove it from the source, or change it with 'conclave secret edit \(name)\(ConnectionFlags().suffix)'"
            : "change its other members with 'conclave secret set \(name)#MEMBER\(ConnectionFlags().suffix)' or 'conclave secret edit \(name)\(ConnectionFlags().suffix)'"
        return .refused(
            reason: "is rotating, so it is kept, since an old password would lock applications out; \(advice)")
    }

    func warnOfReplacedRotatingSecret(_ name: String) {
        let undo = isDryRun ? "" : " To undo the write: conclave secret rollback \(name.asShellWord)"
        FileHandles.warn(
            "\(name) rotates, and --overwrite \(isDryRun ? "would replace" : "has replaced") its value. "
                + "If the source's value is out of date, applications cannot log in.\(undo)")
    }

    /// Whether `value` has another password than `stored`, which an earlier version had. Skips the versions that the
    /// caller may not list or read.
    private mutating func hasEarlierPassword(
        _ value: FetchedSecretValue, than stored: FetchedSecretValue, _ name: String
    )
        async throws -> Bool
    {
        func password(in value: FetchedSecretValue) -> FetchedSecretValue { Self.loginPassword(in: value) ?? value }
        let sourcePassword = password(in: value)
        guard sourcePassword != password(in: stored) else { return false }
        // The database may have the pending password, so storing it can be a repair.
        for version in (try? await cluster.versions(of: name).get()) ?? [] where version.labels != ["AWSPENDING"] {
            let answer = try await cluster.call("GetSecretValue") { json in
                json.member("SecretId", name)
                json.member("VersionId", version.id)
            }
            if answer.value.map(password) == sourcePassword { return true }
        }
        return false
    }

    /// Returns nil unless the value is a login in AWS's JSON form.
    private static func loginPassword(in value: FetchedSecretValue) -> FetchedSecretValue? {
        SecretObject(value.bytes.withoutByteOrderMark)?.secret("password").map {
            FetchedSecretValue(isText: true, bytes: $0)
        }
    }
}
