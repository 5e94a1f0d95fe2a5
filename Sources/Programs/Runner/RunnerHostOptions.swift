internal import ArgumentParser
internal import CommandLine
internal import TLS

/// Options for the host resources that functions may use. `conclave dev` forwards them to its runner.
package struct RunnerHostOptions: ParsableArguments {
    @Option(help: "Python with awslambdaric and boto3, perhaps of a virtual environment. (default: python3)")
    var python: String?

    @Option(help: "PEM file of the authorities to trust for databases and URLs. (default: those of the system)")
    var trustFile: String?

    @Option(
        help:
            "HOST or HOST:PORT that URL functions may call; *.DOMAIN for all below it. Can be repeated. (default: none)"
    )
    var allowUrlHost: [String] = []

    package init() {}

    package func read() throws -> (trustFile: String?, hosts: AllowedHosts) {
        if let trustFile {
            let text = try TextFile.readPEM(trustFile)
            guard (try? TLSContext.apiClient(trusting: text)) != nil, !text.contains("PRIVATE KEY-----") else {
                throw CommandFailure(
                    "'\(trustFile)' (--trust-file) must hold certificates and no key: every function can read it")
            }
        }
        let entries = allowUrlHost.flatMap { RawSetting(text: $0, origin: "--allow-url-host").items }
        return (trustFile, AllowedHosts(entries: try entries.map { try $0.parse(AllowedHosts.Entry.parse) }))
    }

    /// These options as command-line arguments.
    package var arguments: [String] {
        var words = allowUrlHost.flatMap { ["--allow-url-host", $0] }
        if let python { words += ["--python", python] }
        if let trustFile { words += ["--trust-file", trustFile] }
        return words
    }
}
