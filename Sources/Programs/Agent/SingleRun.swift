internal import AWSClient
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import Logging

/// `conclave agent --once`: writes the files, reloads the application, and exits.
struct SingleRun {
    let configuration: AgentConfiguration
    let logger: Logger

    /// Writes no file unless the content and the location of every file are available.
    func run() async throws(ClientFailure) {
        let managedFiles = configuration.agentSettings.files
        let reload = configuration.agentSettings.reload
        var client = configuration.client
        client.logger = logger
        let (contents, fetchedVersions) = try await client.readOnce(managedFiles.flatMap(\.references)) {
            fetchedVersions throws(ClientFailure) in
            try managedFiles.map { managed throws(ClientFailure) in try managed.content(from: fetchedVersions) }
        }
        let locations = try managedFiles.map { managed throws(ClientFailure) in try managed.file.locate() }
        var fileUpdater = FileUpdater()
        fileUpdater.adopt(managedFiles.map(\.file), reload: reload)
        for (managed, (content, location)) in zip(managedFiles, zip(contents, locations)) {
            if try fileUpdater.update(content, in: managed.file, at: location, reload: reload, logger: logger) {
                managed.logWrite(from: fetchedVersions, to: logger)
            }
        }
        try await fileUpdater.runPendingReload(reload, logger: logger)
    }
}
