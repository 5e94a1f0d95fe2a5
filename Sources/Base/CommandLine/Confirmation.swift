internal import ArgumentParser
internal import Glibc

/// Selects the flags that confirm a command's plan.
package protocol ConsentLevel: Sendable {
    static var acceptsYes: Bool { get }
}

/// Either `--yes` or `--accept-data-loss` confirms.
package enum PlainConsent: ConsentLevel {
    package static let acceptsYes = true
}

/// `--yes` confirms only a plan that loses nothing. The command checks ``Confirmation/acceptsLoss``.
package enum PlanDependentConsent: ConsentLevel {
    package static let acceptsYes = true
}

/// Only `--accept-data-loss` confirms.
package enum DataLossConsent: ConsentLevel {
    package static let acceptsYes = false
}

/// The flags and the prompt of every command that needs consent. The operator either types a word after reading the
/// plan, or passes a flag. `--dry-run` overrides any consent.
package struct Confirmation<Level: ConsentLevel>: ParsableArguments {
    @Flag(name: .customLong("dry-run"), help: "Show the plan, and do not carry it out.")
    package var isDryRun = false
    @Flag(help: ArgumentHelp("Carry out the plan without asking.", visibility: Level.acceptsYes ? .default : .private))
    var yes = false
    @Flag(
        help: ArgumentHelp(
            Level.self == PlainConsent.self
                ? "The same as --yes." : "Carry out the plan without asking, although it may lose data."))
    var acceptDataLoss = false

    package init() {}

    /// Whether a flag of consent was passed, even together with `--dry-run`.
    package var hasConsentFlag: Bool { acceptDataLoss || yes && Level.acceptsYes }

    /// Whether the command may proceed without asking.
    package var isConfirmed: Bool { hasConsentFlag && !isDryRun }

    /// Whether the consent covers a loss, as a typed one does.
    package var acceptsLoss: Bool { acceptDataLoss || !yes }

    private var flag: String { Level.acceptsYes ? "--yes" : "--accept-data-loss" }

    private var unconfirmedMessage: String { unconfirmedMessage(naming: flag) }

    private func unconfirmedMessage(naming flag: String) -> String {
        "nothing was changed; add \(flag) to carry out the plan, or --dry-run to only see it"
    }

    package func validate() throws {
        guard !yes || hasConsentFlag else {
            throw ValidationError(
                "this command does not take --yes; to confirm a loss of data, use --accept-data-loss instead")
        }
    }

    /// Gets consent to the plan that the command has shown, and throws if there is none.
    ///
    /// - Parameter condition: The start of the prompt.
    /// - Parameter losesData: With ``PlanDependentConsent``, whether `--yes` would not be enough.
    /// - Returns: False for a dry run; otherwise true.
    package func confirm(
        typing word: String, _ format: OutputFormat, condition: String = "To do it", losesData: Bool = false
    ) throws(CommandFailure) -> Bool {
        guard !isDryRun, !hasConsentFlag else { return isConfirmed }
        guard canAsk(format) else {
            throw CommandFailure(unconfirmedMessage(naming: losesData ? "--accept-data-loss" : flag))
        }
        FileHandles.printToStandardError("\(condition), type '\(word)':")
        guard readLine()?.trimmed == word else {
            throw CommandFailure("that was not '\(word)'; nothing was changed")
        }
        return true
    }

    private func canAsk(_ format: OutputFormat) -> Bool { format == .text && isatty(STDIN_FILENO) == 1 }
}

/// For the commands that were released with exit status 0 for an unconfirmed plan, which scripts use as a preview.
/// A new command calls ``confirm(typing:_:condition:losesData:)`` instead.
extension Confirmation {
    /// Shows the plan, and carries it out if the operator confirms. Only warns if nobody can be asked.
    ///
    /// - Parameter action: Performs the action when passed true; otherwise only shows what it would do.
    package func runOrPreview(
        typing word: String, _ format: OutputFormat, _ action: (_ isConfirmed: Bool) throws -> Void
    ) throws {
        try action(isConfirmed)
        guard !isDryRun, !hasConsentFlag else { return }
        guard canAsk(format) else {
            if format == .text { FileHandles.print("Nothing was changed. To do it, run this again with \(flag).\n") }
            return warnIfImplicitPreview()
        }
        if try confirm(typing: word, format) { try action(true) }
    }

    /// Warns that nothing was changed, unless the operator has confirmed or asked for a dry run.
    package func warnIfImplicitPreview() {
        if !isDryRun, !hasConsentFlag { FileHandles.printToStandardError("Warning: \(unconfirmedMessage).") }
    }
}
