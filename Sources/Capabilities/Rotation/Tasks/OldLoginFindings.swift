internal import LMDB
internal import Operator
internal import Secrets
internal import State

/// Reports the secrets whose ``LoginEnding`` is still owed. Replicas count, since their primary may be down, or
/// may have lost the request.
struct OldLoginFindings: Sendable {
    let store: StateStore
    let names: SecretNameScanner

    func findings(in scope: FindingScope, loginUses: (any LoginUseSource)? = nil) throws -> [Finding] {
        let groups = try store.withIndex(EndingGroup.self) { index, _ in
            index.entries.filter { scope.includes($0.key.account) }
        }
        let isPaused = try !store.permissions().rotate.isAllowed
        return try groups.flatMap { group, entries in
            let numbers = entries.compactMap { StateKeys.number(decoding: $0.key.span.bytes) }
            let arns = try names.arns(of: numbers, in: group.account)
            let records = try numbers.compactMap { arns[$0] }.compactMap {
                try store.secrets.record(at: SecretAddress(key: $0.secretKey, suffix: $0.suffix))
            }
            return scope.listing(records.filter { $0.deletion == nil }) { record in
                let arn = store.secrets.arn(of: record)
                let holders = loginUses?.awaitedHolders(ofSecret: "\(arn)") ?? []
                let cause = holders.isEmpty ? group.cause : "for a restart or the end of \(holders.summary)"
                let (state, advice) =
                    if let region = record.primaryRegion {
                        (
                            "The secret's primary in \(region) must end it.",
                            "If that region has no such finding, a takeover or a restore has lost the request. Repeat it there: conclave secret rotate \(arn.name.rawValue) --end-previous"
                        )
                    } else {
                        (
                            "Its rotation waits \(isPaused ? "for the cluster to be resumed" : cause).",
                            "This names what it waits for, and --force ends it now: conclave secret rotate \(arn) --end-previous --resume"
                        )
                    }
                return Finding(
                    RotationFindingCode.oldLoginWorks, subject: "\(arn)", owner: .secret(arn.account, arn: "\(arn)"),
                    text: "A login that must end after a leak or an access still works. \(state)", advice: advice,
                    gracePeriod: .seconds(10))
            }
        }
    }
}

private struct EndingGroup: RowGroup {
    let account: AccountID
    /// Completes "Its rotation waits ...".
    let cause: String

    static var table: TableDescription { .rotations }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let rotation = try store.decode(SecretRotation.self, stored: value, at: key.span.bytes)
        guard let ending = rotation.owedEnding, let account = rotation.functionSource?.key.account else { return [:] }
        let cause =
            if rotation.settings?.isEnabled != true {
                "to be turned on"
            } else if rotation.login?.holdsRotation == true {
                "for a check of its login"
            } else if rotation.run != nil {
                "for its function to succeed"
            } else if let last = rotation.events.last, last.kind == .abandoned,
                rotation.endingDueAt ?? last.at > last.at
            {
                "for an hour, since the last one was abandoned"
            } else {
                "for the programs and copies that still have the login which it ends"
            }
        return [Self(account: account, cause: cause): ending.requestedAt]
    }
}
