internal import AWSClient
internal import CommandLine

extension QueryTransport {
    /// Prints what the reader must know so that the commands of the advice reach the right cluster, if anything.
    package func printNotes(after advice: [String]) {
        let text = advice.joined(separator: "\n")
        let placeholders = AWSCommand.Profile.allCases.map(\.rawValue).filter(text.contains)
        let profileNote =
            "Replace \(placeholders.joined(separator: " and ")) with your profile for the region concerned; "
            + "'conclave login URL --profile NAME' creates one."
        for case let note? in [connectionNote(after: text), placeholders.isEmpty ? nil : profileNote] {
            FileHandles.print("\n\(LineWrapping.wrap(note))\n")
        }
    }

    /// A node's socket needs no connection, so the reader's shell may have none, or that of another cluster.
    private func connectionNote(after advice: String) -> String? {
        guard case .adminSocket(let node) = self else { return ConnectionFlags().reminder(after: advice) }
        guard ConnectionFlags.hasAPICommand(advice) else { return nil }
        let endpoints = (try? node.status().status)?.nodes.map { "https://\($0.apiAddress)" } ?? []
        let shellEndpoint = ClientSettingsSource(variable: EnvironmentVariables.text).rawSetting("endpoint-url")
        if let shellEndpoint, endpoints.contains(shellEndpoint.text) { return nil }
        return "A command without sudo or --data-dir calls the API. Run it where 'conclave whoami' shows this cluster"
            + (endpoints.first.map { ", which has a node at \($0.asOneLine)." } ?? ".")
    }
}
