internal import Operator

/// The codes of the findings that this capability reports.
enum RecoveryFindingCode: String, FindingCode {
    case recoveryUnchecked = "recovery-unchecked"

    static let topic = "Recovery"

    var entry: FindingEntry {
        switch self {
        case .recoveryUnchecked:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    Since `conclave cluster recover` or a salvage, the backup or a region has \
                    [not been compared](docs/reference/recovery.md#after-a-recovery-or-a-salvage). It may have values \
                    and revocations that the cluster lacks.
                    """,
                fix: """
                    Bring it back; the leader keeps trying. If the backup is lost for good, run `conclave operator \
                    resume`. If the region is, run `conclave region remove`.
                    """)
        }
    }
}
