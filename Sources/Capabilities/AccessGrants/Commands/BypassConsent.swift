internal import AWSClient
internal import CommandLine
internal import HTTPClient

extension AccessCommands.Grant {
    /// Stores a grant. If that needs consent to a bypass, names the approval, asks, and stores it again.
    ///
    /// - Parameter store: Gets whether there is consent.
    func withConsentToBypass<Answer>(_ store: (Bool) async throws -> Answer) async throws -> Answer {
        do { return try await store(confirmation.isConfirmed) } catch let failure as ClientFailure
            where failure.code == [ApprovalBypass].consentErrorName
        {
            let message = failure.description.split(separator: "\(failure.code ?? ""): ", maxSplits: 1).last ?? ""
            FileHandles.printToStandardError(String(message).asOneLine)
            _ = try confirmation.confirm(typing: "bypass", options.format, condition: "To grant it")
            return try await store(true)
        }
    }

    static func lines(forBypasses sentences: [String]) -> [String] { sentences.map { "Bypasses an approval: \($0)" } }
}
