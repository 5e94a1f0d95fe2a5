internal import ArgumentParser
internal import AuditRecords
internal import Node
internal import Operator
internal import State

extension RotationCommands {
    /// For all accounts at once, so it is the operator's, and no call of the API.
    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "resume", abstract: "Let a restored cluster rotate secrets and run functions again.",
            discussion: """
                A restored cluster begins with its rotations paused, because they would change the passwords that the original cluster serves. Run \
                this on the machine of any node, when the restored cluster has taken the place of the original for good. What is due begins at once.

                Example:
                  conclave rotation resume --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: RunningNode

        func run() async throws {
            _ = try node.ask(RotationRequest.resumeRotations)
            node.done("Rotations are resumed.")
        }
    }
}

/// What `conclave rotation resume` asks of a running node.
enum RotationRequest: AdminRequest {
    case resumeRotations

    static var envelope: String? { nil }
    var patienceSeconds: Int { 60 }
    var auditFields: AuditFields? { AuditFields(.write, "ResumeRotations") }

    func answer(by member: ClusterMember) async throws -> AdminHandler.Answer {
        let outcome = try await member.change(.function(.resumeAll))
        return AdminHandler.Answer(error: outcome == .done ? nil : "rotations cannot be resumed: \(outcome)")
    }
}
