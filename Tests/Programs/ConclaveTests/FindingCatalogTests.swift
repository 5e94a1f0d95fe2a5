import Testing

@testable import Operator
@testable import conclave

/// Pins what the released codes declare, since a changed answer changes advice and the verdict on a standby.
struct FindingCatalogTests {
    private static let productionAndStandby = """
        region-account-too-large region-accounts-without-home region-differs region-lagging region-not-rejoined
        region-original-returned region-paused region-rejoin-needed region-replica-orphaned region-unreachable
        replica-failed rotation-awaiting-standby rotation-dormant rotation-in-neither-region rotation-paused
        standby-accounts-not-shared standby-backfill-running standby-certificate-name-missing
        standby-certificate-unchecked standby-certificate-untrusted standby-deny-differs standby-function-conflict
        standby-function-key-missing standby-function-role-denied standby-function-role-unchecked
        standby-key-missing standby-key-policy-differs standby-key-policy-unenforced standby-key-unmatched
        standby-kms-data standby-kms-signing standby-name-conflict standby-no-audit-archive standby-no-backups
        standby-no-providers standby-no-public-name standby-no-receiver standby-no-rule standby-no-runner
        standby-no-sign-in standby-policy-denies-less standby-policy-refuses
        standby-replica-failed standby-replica-orphaned standby-sign-in-url-differs standby-uncovered
        standby-unknown switch-over-no-primary switch-over-unfinished
        """
    private static let productionOnly = """
        authority-rotation-stuck backup-unscheduled clock-jumped deletions-overdue failover-calls-refused
        personal-login-unscheduled rotation-failing rotation-lockout rotation-login-refused rotation-login-unchecked
        rotation-no-runner rotation-overdue rotation-secret-missing sessions-may-remain
        login-copied rotation-has-copies value-not-rotated value-partly-rotated
        """
    private static let standbyOnly = """
        check-failed clocks-disputed cluster-is-copy cluster-reverted cluster-superseded disk-low no-leader
        no-majority node-starting
        """
    private static let neither = """
        account-replica-failed api-certificate-expiring api-certificate-name-missing audit-copy-damaged
        audit-copy-failing audit-damaged audit-failing audit-history-short audit-not-copied audit-not-forwarded
        audit-off audit-off-on-node authority-expiring authority-rotation-unfinished backup-dated-ahead
        backup-failing backup-foreign-writer backup-incomplete backup-lagging backup-missing backup-not-pruned
        backup-overdue backup-unproved backup-vanished caller-throttled chart-not-applied clock-wrong
        connections-dropped deny-never-applies disk-hangs disk-slow expiry-tag-invalid file-damaged file-repaired
        key-rotation-stuck log-conflict log-damaged no-spare-node node-cannot-connect node-certificate-expiring
        node-lagging node-leaving node-sealed node-unreachable notification-refused notifications-failing
        parameter-expires-soon parameter-tier-nearly-full parameter-unchanged provider-keys-stale
        provider-not-allowed proxy-protocol-mismatch role-open role-public seal-failing seal-key-on-data-disk
        seal-key-with-data secret-expired secret-expiring sign-in-failing state-damaged
        state-deleted state-differs state-mostly-free state-repaired state-unverified task-failing upgrade-held
        upgrade-unfinished
        """

    private let catalog = FindingCatalog(Conclave.findingCodes)

    @Test func `released codes keep their declarations`() {
        expect(Self.productionAndStandby, touchesProduction: true, concernsStandby: true)
        expect(Self.productionOnly, touchesProduction: true, concernsStandby: false)
        expect(Self.standbyOnly, touchesProduction: false, concernsStandby: true)
        expect(Self.neither, touchesProduction: false, concernsStandby: false)
    }

    private func expect(_ codes: String, touchesProduction: Bool, concernsStandby: Bool) {
        let known = Set(Conclave.findingCodes.map { $0.rawValue })
        for code in codes.split(whereSeparator: \.isWhitespace).map(String.init) {
            let finding = Finding(existingCode: code, severity: .warning, text: "", advice: "")
            #expect(known.contains(code), "\(code)")
            #expect(catalog.fixTouchesProduction(finding) == touchesProduction, "\(code)")
            #expect(catalog.concernsStandby(finding) == concernsStandby, "\(code)")
        }
    }

    @Test func `an unknown code touches production and concerns a standby`() {
        let finding = Finding(existingCode: "code-of-a-later-release", severity: .warning, text: "", advice: "")
        #expect(catalog.fixTouchesProduction(finding) && catalog.concernsStandby(finding))
    }
}
