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
/// plan, or passes a flag. `--dry-run` overrides any consent, and a flag is accepted where the plan needs none.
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

    /// The failure of a command that needs consent, and has neither got it nor been asked for a dry run.
    ///
    /// - Parameter losesData: With ``PlanDependentConsent``, whether `--yes` would not be enough.
    package func missingConsent(losesData: Bool = false) -> CommandFailure {
        if yes, !Level.acceptsYes {
            return CommandFailure(
                "nothing was changed, since --yes does not confirm a loss of data; use --accept-data-loss instead")
        }
        let flag = Level.acceptsYes && !losesData ? "--yes" : "--accept-data-loss"
        return CommandFailure("nothing was changed; add \(flag) to carry out the plan, or --dry-run to only see it")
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
        guard !yes, format == .text, isatty(STDIN_FILENO) == 1 else { throw missingConsent(losesData: losesData) }
        FileHandles.printToStandardError("\(condition), type '\(word)':")
        guard readLine()?.trimmed == word else {
            throw CommandFailure("that was not '\(word)'; nothing was changed")
        }
        return true
    }
}
