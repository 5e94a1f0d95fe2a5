internal import AWSClient
internal import CommandLine
internal import JSON

/// The running programs that a response names as holders of a login or a secret.
struct HolderList {
    /// Holds are complete a minute after a node has started or vanished, or 200 seconds in a large fleet.
    private static let completionTimeout = Duration.seconds(230)
    /// How long programs that restart by themselves may take for it.
    private static let restartTimeout = Duration.seconds(30)

    private let json: JSONValue

    init(_ json: JSONValue) { self.json = json }

    var count: Int { RotationSetup.count(json["HolderCount"]) }
    var blockingCount: Int { RotationSetup.count(json["BlockingHolderCount"]) }
    var isComplete: Bool { if case .bool(false)? = json["HoldersComplete"] { false } else { true } }

    /// Repeats the request while its holders are incomplete, or all that block are restarting.
    static func settled(waits: Bool, _ request: () async throws -> JSONValue) async throws -> JSONValue {
        let start = ContinuousClock.now
        var lastNotice: String?
        while true {
            let list = HolderList(try await request())
            let isMoving = list.json["HoldersMoving"] != nil
            let timeout =
                isMoving ? restartTimeout : list.isComplete || list.blockingCount > 0 ? .zero : completionTimeout
            guard waits, .now - start < timeout else { return list.json }
            let notice =
                isMoving
                ? "Waiting for programs that are restarting with the current login."
                : "Waiting for running programs to report their logins, since a node has started or does not answer. That takes a minute, or up to four in a large fleet."
            if notice != lastNotice { FileHandles.printToStandardError(notice) }
            lastNotice = notice
            try await Task.sleep(for: .now - start < .seconds(5) ? .milliseconds(500) : .seconds(2))
        }
    }

    /// Describes the holders, and counts those that the response leaves out.
    func lines(onlyBlocking: Bool = false) -> [String] {
        let rows = json.list("Holders").filter { if case .bool(true)? = $0["Blocks"] { true } else { !onlyBlocking } }
        let restCount =
            (onlyBlocking ? blockingCount : count) - rows.reduce(0) { $0 + RotationSetup.count($1["Count"]) }
        let rest = json["Holders"] == nil ? "\(restCount.counted("program")) that you cannot see" : "\(restCount) more"
        return rows.map { row in
            let count = RotationSetup.count(row["Count"])
            return "\(row["Program"]?.text ?? "") on \(row["Host"]?.text ?? "")".asOneLine
                + (count > 1 ? " (\(count) processes)" : "")
                + (row["Login"]?.text.map { ", with the \($0.asOneLine) login" } ?? "")
                + (row["FollowsAtOnce"] == nil ? "" : " (follows at once)")
        } + (restCount > 0 ? [rest] : [])
    }

    /// Refuses a rotation that would lock out a holder, or may. A forced one only names them.
    func refuseRotation(of name: String, isForced: Bool, isDryRun: Bool) throws(CommandFailure) {
        let list = lines(onlyBlocking: true).map { "\n  " + $0 }.joined()
        guard !list.isEmpty else {
            guard !isComplete else { return }
            let cause = "running programs may be unknown: a node has started or does not answer."
            guard !isForced, !isDryRun else { return FileHandles.printToStandardError("Some \(cause)") }
            throw CommandFailure(
                "\(name) is not rotated, since \(cause) See 'conclave status'. --force rotates at once.")
        }
        guard !isForced else {
            return FileHandles.printToStandardError("These programs cannot log in until they are restarted:\(list)")
        }
        let alternation =
            if case .bool(false)? = json["Login"]?["TakesAdministrator"] { "" } else {
                " Or add --admin with the secret of a database administrator, so that the current login outlasts the rotation."
            }
        let readers =
            json.list("Holders").contains { $0["Host"]?.text == "(unknown host)" }
            ? " Those on an unknown host count only for ten minutes after the last rotation." : ""
        let remedy =
            json["Ends"]?.text == "current"
            ? "Stop them, or run them under 'conclave run --restart' without jitter; an agent needs a reload signal or command."
                + alternation
            : "Restart them, so that they get the current login, and run this command again."
        throw CommandFailure(
            "\(name) is not rotated, since these running programs would be locked out:\(list)\n\(remedy)\(readers)\n--force rotates anyway."
        )
    }
}
