/// The codes of the findings about a node's stored data.
package enum StateFindingCode: String, FindingCode {
    case stateDamaged = "state-damaged"
    case stateDiffers = "state-differs"
    case stateRepaired = "state-repaired"
    case stateDeleted = "state-deleted"
    case stateUnverified = "state-unverified"
    case logDamaged = "log-damaged"
    case fileDamaged = "file-damaged"
    case fileRepaired = "file-repaired"
    case stateMostlyFree = "state-mostly-free"

    package static let topic = "Stored data"

    package var entry: FindingEntry {
        switch self {
        case .stateDamaged:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A node's state file is damaged, and the node serves no clients.",
                fix: "It [repairs itself](docs/run/damage.md#a-node-repairs-itself), or says why it cannot.")
        case .stateDiffers:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "The data of two nodes differs, and both pass their verification.",
                fix: "[Choose the right one](docs/run/damage.md#choose-between-states).")
        case .stateRepaired:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A node has replaced its state, and keeps the old file. After a day, the finding is only advice.
                    """,
                fix: "Check its disk and memory, then delete `state.damaged/`.")
        case .stateDeleted:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "The state file of a running node was deleted. A restart would lose it.",
                fix: "`conclave operator compact` writes it again.")
        case .stateUnverified:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A verification could not be finished, or a row does not decrypt although its checksum matches.
                    """,
                fix: "Fix the cause, then run `conclave cluster verify`.")
        case .logDamaged:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A node's log was damaged and may lack writes, so the node does not vote. Only a warning while \
                    there is a leader.
                    """,
                fix: "It [catches up by itself](docs/run/damage.md#a-damaged-log) if the others can elect a leader.")
        case .fileDamaged:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A file would stop a running node's next start, and the node cannot rewrite it.",
                fix: "Do not restart the node. [Fix the file](docs/run/damage.md#other-files), or replace the node.")
        case .fileRepaired:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A node has rewritten its log or a small file. After a day, the finding is only advice.",
                fix: "Check its disk and memory, then delete `files-repaired`.")
        case .stateMostlyFree:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "More than half of a state file, and at least 16 MiB, is free.",
                fix: "Run [`conclave operator compact`](docs/run/operate.md#shrink-the-state-file).")
        }
    }
}
