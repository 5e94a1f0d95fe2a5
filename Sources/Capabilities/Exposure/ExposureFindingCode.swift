internal import Operator

/// The codes of the findings that this capability reports.
enum ExposureFindingCode: String, FindingCode {
    case valueNotRotated = "value-not-rotated"
    case valuePartlyRotated = "value-partly-rotated"
    case sessionsMayRemain = "sessions-may-remain"

    static let topic = "Access"

    var entry: FindingEntry {
        switch self {
        case .valueNotRotated:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    An approved access has ended, and a value that the person saw [cannot be \
                    rotated](docs/use/requests.md#rotate-afterwards). For a [personal \
                    login](docs/use/personal-logins.md#when-the-access-does-not-end), the end of any right counts, \
                    and the rotation is also reported once it is a minute late.
                    """,
                fix: "Change the value at its source, and store the new one. A personal login must be rotated.")
        case .valuePartlyRotated:
            FindingEntry(
                .advice, fixTouches: .production, concernsStandby: false,
                meaning: """
                    An approved access has ended, and only a part of a value that the person saw has changed.
                    """,
                fix: "Change the rest, or store it separately if it is not confidential.")
        case .sessionsMayRemain:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    A [personal login](docs/use/personal-logins.md#when-the-access-does-not-end) was rotated after the \
                    end of a grant or an offboarding, without evidence that all its sessions are closed.
                    """,
                fix: "Follow the finding's remedy, or end the sessions yourself. The next rotation ends the finding.")
        }
    }
}
