package import API
package import JSON
internal import Policies
internal import RotationClient
package import Secrets
internal import State

/// The members of DescribeRotation and DescribeSecret that say what the next rotation would lock out.
package struct DependantsReport: Sendable {
    package struct Request: Sendable {
        /// Whether the caller will rotate despite the dependants, which the audit record then names.
        fileprivate let isForced: Bool
        fileprivate let endsPrevious: Bool

        /// Returns nil without `ListDependants`.
        package init?(reading members: inout Members) {
            isForced = members.flag("Force")
            endsPrevious = members.flag("EndPrevious")
            guard members.flag("ListDependants") else { return nil }
        }
    }

    /// How many copies a rotation by hand would end.
    private let copyCount: Int
    private let holders: HolderReport
    /// What holds back a rotation that is due.
    private let waitsFor: RotationObstacles
    /// Whether the secret has had another user, whose password no rotation changes any more.
    private let hasEarlierUser: Bool

    fileprivate init(of use: LoginUse, _ arn: SecretARN, isDue: Bool, _ request: Request, _ call: Call) throws(APIError)
    {
        var use = use
        // Whoever may rotate the secret can tell anyway whether its schedule waits.
        let mayRotate = try call.services.authorizer.check(call.resource, call).isAllowed(
            Action("secretsmanager:\(RotateSecret.name)"))
        let isTold = { [isChecked = use.hasPassedCheck] (copy: PasswordCopy) in
            isChecked && (mayRotate || !copy.isGuessable)
        }
        use.copies = use.copies.filter(isTold)
        use.keepHolders { $0.arn == arn.description || isTold($0) }
        let namesHolders = mayRotate || call.mayRead(SecretAddress(key: arn.secretKey, suffix: arn.suffix))
        let dependants = request.endsPrevious ? use.dependantsOfEnding() : use.dependants(for: .manual)
        copyCount = dependants.copies.count
        hasEarlierUser = use.ending == .current && use.hasPreviousLogin
        holders = HolderReport(of: use, dependants, namesHolders: namesHolders)
        waitsFor = isDue ? use.dependants(for: use.purpose).obstacles(namingHolders: namesHolders) : RotationObstacles()
        if request.isForced, mayRotate { holders.auditForce(copies: [], unreadableCopyCount: copyCount, call) }
    }

    package func write(to json: inout JSONWriter) {
        json.member("CopyCount", Int64(copyCount))
        holders.write(to: &json)
        if !waitsFor.phrases.isEmpty { json.array("WaitsFor", waitsFor.phrases) { $0.string($1) } }
        if hasEarlierUser { json.member("HasEarlierUser", true) }
        if waitsFor.areOnlyReaders { json.member("WaitsOnlyForReaders", true) }
    }
}

extension Call {
    /// Returns nil without a request, and for a secret that rotates no shared login.
    package func dependants(of record: SecretRecord, _ request: DependantsReport.Request?) throws(APIError) -> Reply<
        DependantsReport?
    > {
        guard let request else { return .now(nil) }
        return try read { try $0.rotations.rotatingLogin(of: record) }.flatMap { login throws(APIError) in
            // A user's own function has no dependants but its readers.
            guard login.shape != nil || login.owedEnding?.oldLogin == .previous else { return .now(nil) }
            return try loginUse(of: record.key).map { use throws(APIError) in
                try DependantsReport(
                    of: use, store.secrets.arn(of: record), isDue: login.dueAt.map { $0 <= now } == true, request, self)
            }
        }
    }
}
