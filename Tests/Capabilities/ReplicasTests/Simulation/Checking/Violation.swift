/// A broken rule of `docs/develop/spec/regions.md`.
struct Violation: Hashable, CustomStringConvertible {
    enum Rule: String {
        case oneWriter = "regions.md R1"
        case epochs = "regions.md R2"
        case superseded = "regions.md R4"
        case switchOver = "regions.md R5"
        case queue = "regions.md R6"
        case sessions = "regions.md R7"
        case noStepBack = "regions.md R8"
        case progress = "regions.md R9"
        case equalRegions = "regions.md R10"
        case copyChangesNothing = "regions.md R12"
        case succession = "regions.md R13"
        case noUnlistedLoss = "regions.md R20"
        case staysRevoked = "regions.md R21"
        case adviceWorks = "regions.md R26"
        case revert = "regions.md R29"
        case recovery = "regions.md R35"
        case deterministicApply = "every node has the same state"
    }

    let rule: Rule
    let text: String

    var description: String { "\(rule.rawValue): \(text)" }
}
