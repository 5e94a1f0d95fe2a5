internal import ArgumentParser
internal import AuditRecords
internal import CommandLine
internal import Operator
internal import RegionLinks
internal import Replicas

/// `conclave region standby detach`: the counterpart of StopReplicationToReplica for a parameter.
struct DetachParameterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "detach", abstract: "Make this region's replica of a parameter independent and writable.",
        discussion: """
            It no longer follows its primary. For a secret, call StopReplicationToReplica.
            Example:
              conclave region standby detach /shop/db/host --account 123456789012 --data-dir /var/lib/conclave
            """)

    @OptionGroup var node: LocalNodeOptions

    @Argument(help: "The parameter's name.")
    var name: String

    @Option(help: ArgumentHelp("The parameter's account, 12 digits.", valueName: "id"))
    var account: String

    func run() async throws {
        _ = try node.sendRequest(
            ParameterReplicaRequest.detach(name: NameSelection(name.trimmed).name, account: account.trimmed))
        node.printSuccess("The parameter is independent. It can be changed here, and its policies are enforced here.")
    }
}

enum ParameterReplicaRequest: AdminRequestEnum {
    case detach(name: String, account: String)

    static var jsonWrapperKey: String? { "parameterReplica" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        switch self {
        case .detach(let name, let account):
            AuditFields(.write, ReplicasAuditAction.detachParameter, ["name": name, "account": account])
        }
    }

    func answer(by handler: RegionHandler?) async throws -> AdminHandler.Response {
        guard let handler else { throw CommandFailure.notServingYet }
        switch self {
        case .detach(let name, let account): try await handler.detachParameter(named: name, account: account)
        }
        return AdminHandler.Response()
    }
}
