package import Operator

/// The codes of the findings that this capability reports.
package enum RotationFindingCode: String, FindingCode {
    case rotationLockout = "rotation-lockout"
    case rotationFailing = "rotation-failing"
    case rotationOverdue = "rotation-overdue"
    case oldLoginWorks = "old-login-works"
    case rotationNoRunner = "rotation-no-runner"
    case rotationLoginDiffers = "rotation-login-differs"
    case rotationRunnerOutdated = "rotation-runner-outdated"
    case rotationLoginRefused = "rotation-login-refused"
    case rotationLoginUnchecked = "rotation-login-unchecked"
    case rotationSecretMissing = "rotation-secret-missing"
    case personalLoginUnscheduled = "personal-login-unscheduled"
    case rotationDormant = "rotation-dormant"
    case rotationInNeitherRegion = "rotation-in-neither-region"
    case rotationAwaitingStandby = "rotation-awaiting-standby"
    case standbyFunctionConflict = "standby-function-conflict"
    case standbyFunctionRoleDenied = "standby-function-role-denied"
    case standbyFunctionRoleUnchecked = "standby-function-role-unchecked"
    case standbyFunctionKeyMissing = "standby-function-key-missing"
    case rotationPaused = "rotation-paused"
    case deletionsOverdue = "deletions-overdue"

    package static let topic = "Rotation"

    /// Whether the finding says that a standby could not run a rotation's function. A switch-over's plan lists these.
    package var isAboutStandbyFunction: Bool {
        [
            .standbyFunctionConflict, .standbyFunctionRoleDenied, .standbyFunctionRoleUnchecked,
            .standbyFunctionKeyMissing,
        ]
        .contains(self)
    }

    package var entry: FindingEntry {
        switch self {
        case .rotationLockout:
            FindingEntry(
                .critical, fixTouches: .production, concernsStandby: false,
                meaning: """
                    [Applications cannot log in](docs/use/databases.md#a-lockout). A built-in function has seen the \
                    database refuse the secret's current login, or has changed a user's only password in a rotation \
                    that has not finished. Or a running program still holds a login that a rotation has ended.
                    """,
                fix: """
                    For a refused login, undo the write with `conclave secret rollback`, or set the password in the \
                    database and run `conclave rotation check`. For an unfinished rotation, fix the cause that the \
                    finding names, then run `conclave secret rotate`. Restart a program that holds an ended login.
                    """)
        case .oldLoginWorks:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    The cluster still owes a rotation that ends a login [after a leak](docs/use/databases.md#after-a-leak), \
                    an offboarding or an approved access. Until then, that login works. The finding names the programs \
                    that hold it. A replica of the secret reports it too.
                    """,
                fix: """
                    `conclave secret rotate SECRET --end-previous --resume` names what the rotation waits for, and with \
                    `--force` ends the login now. If you have ended it by hand, run `conclave rotation abandon SECRET`.
                    """)
        case .rotationFailing:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    An attempt to [rotate a secret](docs/use/rotation.md) has failed, or a rotation was abandoned \
                    after `setSecret`. The finding quotes the error of a built-in function. Your own function's error \
                    could quote another secret, so only `conclave rotation show` has it.
                    """,
                fix: """
                    Fix the cause, then run `conclave rotation retry`. After an abandoned rotation, run `conclave \
                    rotation check`.
                    """)
        case .rotationOverdue:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: "A secret's rotation window has closed without a rotation.",
                fix: "`conclave rotation show` says where the rotation stands.")
        case .rotationNoRunner:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    An account's next step has waited for 15 seconds while no runner was busy, or for 5 minutes.
                    """,
                fix: """
                    Start a [runner](docs/use/functions.md#the-runner) for that function, with a key of that account. \
                    A function with [followers](docs/reference/rotation.md#followers) needs one of 0.14.0 or later.
                    """)
        case .rotationLoginDiffers:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    The secret names another engine, server, user or administrator than its rotation is [bound \
                    to](docs/reference/rotation.md#the-binding), or weaker TLS. It is not rotated meanwhile.
                    """,
                fix: """
                    Undo the write with `conclave secret rollback`. If the change is right, confirm a new plan with \
                    `conclave secret rotate`.
                    """)
        case .rotationRunnerOutdated:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    A runner of release 0.13.0 has asked for work in the last 30 seconds. It ignores [a rotation's \
                    binding](docs/reference/rotation.md#the-binding), and binds none.
                    """,
                fix: "Upgrade the runner.")
        case .rotationLoginRefused:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    After a restore or a promotion, the database [refuses the secret's \
                    password](docs/use/rotation.md#login-checks). The secret is not rotated meanwhile.
                    """,
                fix: """
                    As the database's administrator, set the password to the one in the secret. Then run `conclave \
                    rotation check`.
                    """)
        case .rotationLoginUnchecked:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    No [check of the secret's login](docs/use/rotation.md#login-checks) has passed for two days. Or \
                    none has since a restore or a promotion: the check waits or has failed, or the function is your own.
                    """,
                fix: "Fix the cause that the finding names, then run `conclave rotation check`.")
        case .rotationSecretMissing:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    A [secret that a rotation needs](docs/reference/rotation.md#deleting-and-restoring), such as its \
                    administrator's, is deleted or does not exist.
                    """,
                fix: "Run `conclave secret restore`, or create the secret again.")
        case .personalLoginUnscheduled:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    The rotation of a [personal login](docs/use/personal-logins.md) is off or has no schedule, so the \
                    person's access may never end.
                    """,
                fix: "Run `conclave secret rotate SECRET --every 1d`, or drop the user and delete the secret.")
        case .rotationDormant:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    This region has taken over secrets, and has not [resumed their \
                    rotation](docs/run/standby.md#rotation).
                    """,
                fix: "Run `conclave rotation resume`.")
        case .rotationInNeitherRegion:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "Replicas here have a primary whose rotation is dormant.",
                fix: "Run `conclave rotation resume` in the primary's region.")
        case .rotationAwaitingStandby:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A node has started, and the standby region has not confirmed that it has not taken over.",
                fix: "Restore the link, or run `conclave rotation resume --without-standby`.")
        case .standbyFunctionConflict:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "The standby's own function differs from the primary's function of that name.",
                fix: "Make them equal, or delete the standby's.")
        case .standbyFunctionRoleDenied:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    After a takeover, a function's role would not be allowed to rotate a secret or to use its key. \
                    Or the standby lacks a login's administrator or sibling secret, or the role may not read it. \
                    Only those that the function's variables name are checked, not a `masterarn`.
                    """,
                fix: "Replicate the missing secrets. Allow the standby's ARNs, and add its region to `kms:ViaService`.")
        case .standbyFunctionRoleUnchecked:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "The node has not checked the roles for all rotated replicas yet. It checks 500 a second.",
                fix: "Wait.")
        case .standbyFunctionKeyMissing:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "The standby's copy of a function cannot use its variables, which are under a KMS key.",
                fix: "Give an enabled key the same alias in both regions.")
        case .rotationPaused:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    The cluster was restored or reverted. It reports no finding on single rotations meanwhile.
                    """,
                fix: "In a rehearsal, nothing. If the original is gone for good, run `conclave operator resume`.")
        case .deletionsOverdue:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    Deletions that a [restore](docs/run/backup.md#restore-a-snapshot) held back happen within seven \
                    days.
                    """,
                fix: "`conclave rotation resume` lists them.")
        }
    }
}
