internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Logging

/// `conclave agent --once`: writes the files, reloads the application, and exits.
struct SingleRun {
    let configuration: AgentConfiguration
    let logger: Logger

    /// Writes no file unless the content and the location of every file are available.
    func run() async throws(ClientFailure) {
        let managedFiles = configuration.agentSettings.files
        let reload = configuration.agentSettings.reload
        var client = FailoverClient(
            nodes: configuration.nodes, settings: configuration.settings, credentials: nil, logger: logger)
        let (contents, readings) = try await client.readOnce(managedFiles.flatMap(\.references)) {
            readings throws(ClientFailure) in
            try managedFiles.map { managed throws(ClientFailure) in try managed.content(from: readings) }
        }
        let locations = try managedFiles.map { managed throws(ClientFailure) in try managed.file.locate() }
        var files = FileUpdater()
        files.adopt(managedFiles.map(\.file), reload: reload)
        for (managed, (content, location)) in zip(managedFiles, zip(contents, locations)) {
            if try files.update(content, in: managed.file, at: location, reload: reload, logger: logger) {
                managed.logWrite(from: readings, to: logger)
            }
        }
        try await files.runPendingReload(reload, logger: logger)
    }
}
