internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import Operator
internal import ParameterStore
internal import Replicas
internal import Secrets
internal import Standby
internal import State

/// `conclave region replaced ...`: lists and restores secrets that another region has overwritten or deleted.
struct ReplacedSecretsCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replaced",
        abstract: "Restore secrets and parameters that another region has overwritten or deleted.",
        subcommands: [List.self, Restore.self])

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the secrets and parameters that can be restored, and until when.",
            discussion: "Example:\n  conclave region replaced list --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions
        @Option(help: "Only names that start with this; with ssm:, only parameters. Can be repeated.")
        var prefix: [String] = []

        func run() async throws {
            let prefixes = try (prefix.isEmpty ? [""] : prefix).map { try NameSelection(prefix: $0) }
            var list = ReplacedSecrets(secrets: [])
            for prefix in prefixes {
                let found = try node.replacedItems(startingWith: prefix)
                if !prefix.text.isEmpty, found.secrets.isEmpty, found.parameters.isEmpty {
                    RawSetting(text: prefix.text, origin: "--prefix").warn("matches nothing that was replaced")
                }
                list.formUnion(found)
            }
            FileHandles.print(node.format == .json ? JSONText.line(list) : list.text)
        }
    }

    struct Restore: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "restore",
            abstract: "Restore one secret or parameter, with its ARN, versions, tags and policy.",
            discussion: """
                Its name must be free. Remove a secret's requested replica with RemoveRegionsFromReplication in the region of its primary. \
                For a standby rule's replica, run 'conclave region pause' there. Then make the replica independent here, a secret with \
                StopReplicationToReplica and a parameter with 'conclave region standby detach', and delete it without a recovery window. \
                After the restore, run 'conclave region resume' there.

                The item becomes independent, so the other region's KMS keys no longer decide who reads it. If its key or policy differs between \
                the regions, the command asks first.

                Example:
                  conclave region replaced restore arn:aws:secretsmanager:eu-west-1:123456789012:secret:prod/shop/db-AbCdEf --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "Its ARN, as 'list' shows it, or its name.")
        var arn: String
        @OptionGroup var confirmation: Confirmation<PlainConsent>

        func run() async throws {
            let selection = NameSelection(arn.trimmed)
            var arn = selection.name
            if !arn.contains(":") {
                arn = try node.replacedItems(startingWith: selection).arn(named: arn)
            }
            guard try confirmRestore(of: arn) else { return node.printSuccess("Nothing was changed.") }
            try node.send(RestoreReplacedItemRequest(arn: arn))
            node.printSuccess(
                ARN(arn)?.service == "ssm"
                    ? "The parameter is back. If it had expired, it has no policies now."
                    : "The secret is back. If it was rotated, switch that on again with RotateSecret.")
        }

        private func confirmRestore(of arn: String) throws -> Bool {
            // No name starts with an ARN, so the list itself is empty.
            let plan = try node.send(ListReplacedItemsRequest(prefix: arn, warningsFor: arn)).restoreWarnings
            for warning in plan?.warnings ?? [] { FileHandles.printToStandardError("Warning: \(warning)") }
            guard plan?.mayWidenAccess == true else { return !confirmation.isDryRun }
            FileHandles.printToStandardError(
                "The item's KMS key or policy may differ between the regions, so callers whom only the other one refuses may read it. "
                    + "To keep them out, first deny them here.")
            return try confirmation.confirm(typing: "restore", node.format)
        }
    }
}

extension LocalNodeOptions {
    fileprivate func replacedItems(startingWith prefix: NameSelection) throws -> ReplacedSecrets {
        var list = try send(
            ListReplacedItemsRequest(prefix: prefix.isForParameters ? prefix.parameterPath : prefix.text))
        // Filters again, because nodes do not know `ssm:`.
        list.secrets.removeAll { !prefix.isPrefix(ofSecret: ARN($0.arn)?.resource(after: "secret:") ?? "") }
        return list
    }
}

/// The answer to ``ListReplacedItemsRequest``.
struct ReplacedSecrets: Codable, Sendable {
    struct Row: Codable, Hashable, Sendable {
        var arn: String
        /// The region that overwrote or removed the secret.
        var replacedBy: String
        var replacedAt: String
        var deletionDate: String

        init(_ arn: SecretARN, _ secret: ReplacedSecret) {
            self.arn = arn.description
            replacedBy = secret.region
            replacedAt = UTCTime(millisecondsSince1970: secret.replacedAt.millisecondsSince1970).text
            deletionDate = UTCTime(millisecondsSince1970: secret.deletionDate.millisecondsSince1970).text
        }

        init(_ replaced: ReplacedParameter, in scope: ARNScope) {
            arn = replaced.parameter.id.arn(in: scope)
            replacedBy = replaced.region
            replacedAt = UTCTime(millisecondsSince1970: replaced.replacedAt.millisecondsSince1970).text
            deletionDate = UTCTime(millisecondsSince1970: replaced.deletionDate.millisecondsSince1970).text
        }
    }

    static let listedMax = 1_000

    var secrets: [Row]
    var parameters: [Row] = []
    /// The number of further matches beyond ``listedMax`` of each kind; nil if there are none.
    var omitted: Int?
    var restoreWarnings: ReplacedItemWarnings?

    /// Adds the result for another prefix. If prefixes overlap, ``omitted`` becomes an upper bound.
    mutating func formUnion(_ other: ReplacedSecrets) {
        let known = Set(secrets + parameters)
        secrets += other.secrets.filter { !known.contains($0) }
        parameters += other.parameters.filter { !known.contains($0) }
        if let count = other.omitted { omitted = (omitted ?? 0) + count }
    }

    /// - Throws: Unless exactly one ARN has that name.
    func arn(named name: String) throws(CommandFailure) -> String {
        let path = name.hasPrefix("/") ? name : "/" + name
        let rows =
            secrets.filter { $0.arn.dropLast("-AbCdEf".count).hasSuffix(":secret:" + name) }
            + parameters.filter { $0.arn.hasSuffix(":parameter" + path) }
        if let arn = rows.first?.arn, omitted == nil, rows.allSatisfy({ $0.arn == arn }) { return arn }
        let cause =
            rows.isEmpty && omitted == nil
            ? "no replaced secret or parameter has that name" : "several replaced items match that name"
        throw CommandFailure("\(cause); give an ARN that 'conclave region replaced list' shows")
    }

    var text: String {
        let tables = [("SECRET", secrets), ("PARAMETER", parameters)].filter { !$1.isEmpty }.map { kind, rows in
            TextTable.text(
                [kind, "REPLACED BY", "AT", "KEPT UNTIL"],
                rows.map { [$0.arn, $0.replacedBy, $0.replacedAt, $0.deletionDate] })
        }
        let omittedNote = omitted.map { "Not listed: \($0) more. Narrow the list with --prefix.\n" } ?? ""
        return tables.isEmpty ? "No replaced secret is in its recovery window.\n" : tables.joined() + omittedNote
    }
}
