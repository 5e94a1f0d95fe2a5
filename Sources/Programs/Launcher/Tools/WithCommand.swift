internal import AWSClient
package import ArgumentParser
internal import CLinux
internal import CommandLine
internal import Glibc
internal import HTTPClient

/// `conclave with`: starts an AWS tool that calls the cluster, whatever AWS settings surround it.
package struct WithCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "with", abstract: "Run an AWS tool, such as the AWS CLI or cosign, against the cluster.",
        usage: "conclave with [<options>] <program> [<argument> ...]",
        discussion: """
            The program gets this command's endpoint, region, CA and credentials in place of those in your AWS variables and profiles. \
            The AWS CLI keeps your 'output' and 'cli_*' settings, but keeps no history, and never downloads a value that is a URL. \
            All the program's AWS calls go to the cluster, also those for S3, so a Terraform configuration must have no resources of the real AWS. \
            The session is not renewed; start applications with 'conclave run'.

            These SDKs ignore the endpoint and call AWS, unless the program has a setting of its own: every version of Go's SDK v1 and \
            of JavaScript's SDK v2, and any SDK from before July 2023. The AWS CLI gets --endpoint-url, also if a script finds it on PATH.

            Options go before the program. If the cluster does not accept the connection, the program does not start and the exit \
            status is 125. Otherwise the status is the program's.

            Example:
              conclave with aws kms list-keys
              conclave with --profile staging tofu apply
            """)

    @OptionGroup(title: ClientOptions.identityTitle) var identity: IdentityOptions

    /// `EntryPoint` inserts the `--` if the user has left it out.
    @Argument(parsing: .postTerminator, help: "The program and its arguments.", completion: .file())
    var program: [String] = []

    package init() {}

    package func run() async throws {
        guard !program.isEmpty else { throw ValidationError("name the program, like: conclave with aws kms list-keys") }
        do { try await launch() } catch {
            let failure = error as? UserProgram.Failure
            let isCLIMissing = failure?.code == ENOENT && program[0] == AWSCLICommand.programName
            FileHandles.printError(CommandFailure("\(error)\(isCLIMissing ? "; install the AWS CLI" : "")"))
            throw ExitCode(failure?.status ?? RunCommand.failureStatus)
        }
    }

    private func launch() async throws {
        let cliCommand = AWSCLICommand(program)
        try cliCommand?.checkForRedirection()
        let source = try identity.settingsSource()
        let settings = try ClientSettings(clusterOnly: source)
        let caBundle = try ToolCABundle.path(for: settings)
        let configFile = try InheritedFile(AWSCLISettings.configText(for: source, variable: EnvironmentVariables.text))
        let searchPath = cliCommand == nil ? try AWSCLIWrapper.install(configFile: configFile) : nil
        // The program inherits the descriptors that are open now, including those of its files, but no connection.
        linux_remember_descriptors()
        let (node, credentials) = try await APIClient(settings, retryPolicy: .interactive).findNodeAndCredentials()
        let environment = ToolEnvironment(
            settings: settings, node: node, credentials: credentials, caBundle: caBundle, configFile: configFile.path,
            searchPath: searchPath)
        var tool = UserProgram(program, hiding: environment.hiddenNames)
        tool.insertedArguments = cliCommand == nil ? [] : [AWSCLICommand.endpointOption, node.url]
        throw tool.replaceProcess(with: try environment.variables())
    }
}
