internal import ArgumentParser

/// `conclave serve`: runs a node until SIGTERM or SIGINT.
struct ServeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve", abstract: "Run a node.",
        discussion: """
            Every setting is a flag, an environment variable (--data-dir is CONCLAVE_DATA_DIR) and a key of the YAML file given by \
            --config; the flag wins over the variable, the variable over the file. A variable that is empty counts as not given. SIGTERM \
            stops the node when the requests in flight are answered; SIGHUP reloads the certificate.

            Example:
              conclave serve --data-dir /var/lib/conclave --listen 0.0.0.0:8443 --api-advertise node-1.example:8443
            """)

    @OptionGroup var flags: ServeFlags
    /// Passed by `conclave dev`.
    @Flag(help: .private) var followClockJumps = false

    func run() async throws {
        let source = try flags.source()
        var settings = try ServeSettings(source)
        settings.startupFiles = flags.startupFiles(of: source)
        settings.acceptsClockJumps = followClockJumps
        try await NodeProcess(settings).run()
    }
}
