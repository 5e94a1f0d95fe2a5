internal import CommandLine

/// What a resume leaves for later. A part that was asked for and is not done fails the command, and the rest are warnings.
struct ResumeRemainder {
    private(set) var warnings: [String] = []
    private var failures: [String] = []

    var failure: CommandFailure? {
        failures.isEmpty ? nil : CommandFailure(failures.joined(separator: ". Also, "))
    }

    mutating func add(_ clause: String, isFailure: Bool) {
        if isFailure { failures.append(clause) } else { warnings.append(clause + ".") }
    }
}
