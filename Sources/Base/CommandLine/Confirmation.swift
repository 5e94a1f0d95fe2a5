internal import ArgumentParser
internal import Glibc

/// Asks the operator to confirm an action that loses data, either by typing a word after reading the plan, or by
/// passing `--accept-data-loss`.
package struct Confirmation: ParsableArguments {
    @Flag(
        name: .customLong("accept-data-loss"),
        help: "Do not ask for confirmation. Without this flag the command shows the plan, and asks on a terminal.")
    package var acceptsLoss = false

    package init() {}

    /// Shows the plan, and carries it out if the operator confirms.
    ///
    /// - Parameter action: Performs the action when passed true; otherwise only shows what it would do.
    package func run(typing word: String, _ format: OutputFormat, _ action: (_ isConfirmed: Bool) throws -> Void) throws
    {
        try action(acceptsLoss)
        guard !acceptsLoss, format == .text else { return }
        guard isatty(STDIN_FILENO) == 1 else {
            return FileHandles.print("Nothing was changed. To do it, run this again with --accept-data-loss.\n")
        }
        FileHandles.printToStandardError("To do it, type '\(word)':")
        guard readLine()?.trimmed == word else {
            throw CommandFailure(description: "that was not '\(word)'; nothing was changed")
        }
        try action(true)
    }
}
