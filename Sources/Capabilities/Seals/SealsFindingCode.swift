internal import Operator

/// The codes of the findings that this capability reports.
enum SealsFindingCode: String, FindingCode {
    case sealFailing = "seal-failing"
    case sealKeyWithData = "seal-key-with-data"
    case sealKeyOnDataDisk = "seal-key-on-data-disk"

    static let topic = "Seals"

    var entry: FindingEntry {
        switch self {
        case .sealFailing:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A [seal](docs/run/seals.md) would not open its node. Files and credentials are tried every 10 \
                    seconds, a KMS or TPM every 10 minutes. It is critical if the node has no other seal that works.
                    """,
                fix: "Fix the cause before the node restarts, then run `conclave operator seal check` on its machine.")
        case .sealKeyWithData:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A seal's key file lies in the node's data directory.",
                fix: """
                    Add a seal elsewhere, and remove that one. Move its key file to a safe place: older snapshots need \
                    it.
                    """)
        case .sealKeyOnDataDisk:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A seal's key file is on the file system of the node's data, so one copy of that disk opens every \
                    secret.
                    """,
                fix: "[Replace the key file](docs/run/seals.md#replace-the-key-file) with a TPM or KMS seal.")
        }
    }
}
