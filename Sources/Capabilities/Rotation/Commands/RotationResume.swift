internal import API
internal import ArgumentParser
internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import Node
internal import Operator
internal import Processes
internal import State

extension RotationCommands {
    /// Resumes rotations for all accounts at once, which is why it is an operator command and not an API call.
    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "resume",
            abstract: "Let a restored cluster rotate secrets, run functions and carry out scheduled deletions again.",
            discussion: """
                A restored cluster begins with its rotations paused, because they would change the passwords that the original cluster serves. Run \
                this on the machine of any node, when the restored cluster has taken the place of the original for good. Rotations that are \
                due begin at once. Secrets, parameters and KMS keys that are overdue for deletion are listed, and get seven more days.

                Example:
                  conclave rotation resume --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            let json = try node.sendRequest(RotationRequest.resumeRotations)
            // A node of release 0.9.0 answers without a body.
            guard let resumed = try? JSONText.value(RotationRequest.ResumeResponse.self, from: json),
                let deletionTime = resumed.deletedAt
            else {
                return node.printSuccess("Rotations are resumed.")
            }
            if node.format == .json { return FileHandles.print(JSONText.line(resumed)) }
            FileHandles.print(
                """
                Rotations are resumed. These are overdue for deletion, and will be deleted at \(deletionTime):
                \(TextTable.text(["KIND", "ARN"], resumed.overdue.map { [$0.kind.rawValue, $0.arn] }))\
                To keep one, use RestoreSecret for a secret, CancelKeyDeletion for a key, or PutParameter with other policies for a parameter.

                """)
        }
    }
}

/// The request that `conclave rotation resume` sends to a running node.
enum RotationRequest: AdminRequest {
    case resumeRotations

    struct ResumeResponse: Codable {
        var done = true
        let overdue: [OverdueDeletion]
        /// When the overdue resources will be deleted; nil if nothing is overdue.
        let deletedAt: String?
    }

    static var jsonWrapperKey: String? { nil }
    var timeoutSeconds: Int { 60 }
    var auditFields: AuditFields? { AuditFields(.write, RotationAuditAction.resumeRotations) }

    func answer(on node: NodeContext) async throws -> AdminHandler.Response {
        let store = node.store
        let member = node.member
        try await member.catchUp()
        if try store.level() < .v0_10, let hold = try store.postRestoreDeletionHold(at: member.stateHandle.now),
            try !store.deletions(heldBy: hold, limit: 1).isEmpty
        {
            throw OperatorError(
                "what is overdue would be deleted at once, because the upgrade is not finished; finish it first")
        }
        let outcome = try await member.proposeAndWait(.function(.resumeAllRotations))
        guard outcome == .done else { return AdminHandler.Response(error: "rotations cannot be resumed: \(outcome)") }
        try await member.catchUp()
        let hold = try store.postRestoreDeletionHold(at: member.stateHandle.now)
        let overdue = try await runBlocking { try hold.map { try store.deletions(heldBy: $0) } ?? [] }
        let deletionTime =
            overdue.isEmpty
            ? nil : hold?.endsAt.map { UTCTime(millisecondsSince1970: $0.millisecondsSince1970).text.prefix(19) + "Z" }
        return AdminHandler.Response(json: ResumeResponse(overdue: overdue, deletedAt: deletionTime.map { String($0) }))
    }
}
