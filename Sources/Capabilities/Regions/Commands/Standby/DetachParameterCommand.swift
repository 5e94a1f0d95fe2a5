internal import ArgumentParser
internal import CommandLine
internal import Operator

/// `conclave region standby detach`: the counterpart of StopReplicationToReplica for a parameter.
struct DetachParameterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "detach", abstract: "Make this region's replica of a parameter independent and writable.",
        discussion: """
            It no longer follows its primary. For a secret, call StopReplicationToReplica. \
            It asks first if it would refuse the clients of another region.

            Example:
              conclave region standby detach /shop/db/host --account 123456789012 --data-dir /var/lib/conclave
            """)

    @OptionGroup var node: LocalNodeOptions

    @Argument(help: "The parameter's name.")
    var name: String

    @Option(help: ArgumentHelp("The parameter's account, 12 digits.", valueName: "id"))
    var account: String

    @OptionGroup var confirmation: Confirmation<PlainConsent>

    func run() async throws {
        var request = DetachParameterRequest(name: NameSelection(name.trimmed).name, account: account.trimmed)
        request.endsStandIn = try confirmation.consent(to: .detachParameter(request), on: node)
        try node.send(request)
        node.printSuccess("The parameter is independent. It can be changed here, and its policies are enforced here.")
    }
}
