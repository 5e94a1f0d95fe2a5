internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import Operator

/// `conclave region switch-over`: drives a ``SwitchOver`` to its end, and prints its progress.
struct RegionSwitchOver: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "switch-over",
        abstract: "While both regions run: move the primaries and the accounts' home to another region, without loss.",
        discussion: """
            Run it in the region that takes the writes now. Writes stop until everything is handed over; reads do not.
            If it is interrupted, run it again. To go back, run it in the other region.
            Example:
              conclave region switch-over --to eu-west-1 --data-dir /var/lib/conclave
            """)

    /// How long the command waits without any progress.
    private static let stallTimeoutSeconds = 60

    @OptionGroup var node: LocalNodeOptions

    @Option(name: .customLong("to"), help: "The region that takes over.")
    var region: String

    @Flag(help: "Show what would move, or how far an unfinished switch-over is, and change nothing.")
    var dryRun = false

    @Flag(help: "End an unfinished switch-over, unless the other region may have started to take over.")
    var abort = false

    func run() async throws {
        let target = region.trimmed
        guard !dryRun || !abort else { throw CommandFailure("give either --dry-run or --abort") }
        var status =
            if abort {
                try node.send(AbortSwitchOverRequest(target: target, id: nil))
            } else if dryRun {
                try node.send(PlanSwitchOverRequest(target: target))
            } else {
                try node.send(BeginSwitchOverRequest(target: target))
            }
        if !dryRun { status = try waitForCompletion(of: status) }
        if node.format == .json {
            FileHandles.print(JSONText.line(status))
        } else if status.state != .planned || status.problem == nil {
            FileHandles.print(status.text)
        }
        if let problem = status.problem { throw CommandFailure("cannot switch over: \(problem)") }
        guard status.refused == 0 else {
            throw CommandFailure(
                "region \(target) had deleted or detached \(status.refused) of its replicas, whose former "
                    + "primaries here are now read-only; 'conclave status' names them and the fix")
        }
    }

    private func waitForCompletion(of initialStatus: SwitchOverStatus) throws -> SwitchOverStatus {
        var status = initialStatus
        var lastText = ""
        var lastProgressAt = ContinuousClock.now
        while status.state != .completed, let id = status.id {
            if status.text != lastText {
                lastText = status.text
                lastProgressAt = .now
                if node.format != .json { FileHandles.print(lastText) }
            }
            if let problem = status.problem { try fail(status, because: problem) }
            if .now - lastProgressAt > .seconds(Self.stallTimeoutSeconds) {
                let awaited = status.waitingFor ?? "its next step"
                try fail(status, because: "it has waited \(Self.stallTimeoutSeconds) seconds for \(awaited)")
            }
            do {
                status = try node.send(AdvanceSwitchOverRequest(target: status.region, id: id))
            } catch {
                FileHandles.printToStandardError("The switch-over may be unfinished. Run the command again.")
                throw error
            }
        }
        status.accessWarnings = initialStatus.accessWarnings
        return status
    }

    /// Aborts the switch-over if that is still possible, so that writes do not stay stopped.
    private func fail(_ status: SwitchOverStatus, because reason: String) throws -> Never {
        guard status.state != .handover else {
            let advice = "; run the command again, or 'conclave region promote' in the region that survives"
            throw CommandFailure("the switch-over is unfinished: \(reason)\(status.problem == nil ? advice : "")")
        }
        guard !status.mayBeRestoredCopy else {
            throw CommandFailure(
                "the switch-over is unfinished: \(reason). It is not aborted, since region \(status.region) "
                    + "may have taken over if this region was restored; if it has not, add --abort")
        }
        var aborted = try node.send(AbortSwitchOverRequest(target: status.region, id: status.id))
        aborted.problem = reason
        aborted.failingRotations = status.failingRotations
        if node.format == .json { FileHandles.print(JSONText.line(aborted)) }
        throw CommandFailure("the switch-over is aborted, and this region takes writes: \(reason)")
    }
}
