internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Exposure
internal import IAM
internal import Identities
internal import Operator
internal import SignIn

/// The commands `grant` and `revoke`. Both use the public API, with the caller's own permissions.
extension AccessCommands {
    struct Grant: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "grant",
            abstract: "Allow a team, person, repository, role, user or group to read or write some secrets.",
            discussion: """
                A grant covers the secrets and their KMS keys. Grants add up. Only --admin and --audit allow ListSecrets, which shows all names.

                Options that you leave out keep their values; --reset returns one to its default.

                A grant that defeats an approval is refused. With --for, or as an exception inside the approval's \
                pattern, it asks for consent. For a role, user, group or repository, --dry-run prints the policy.

                Example:
                  conclave access grant --team payments --read 'prod/payments/*'
                  conclave access grant --team payments --write 'prod/*' --approvers security --max-duration 4h
                  conclave access grant --team compliance --audit
                  conclave access grant --github acme/shop --branch main --read 'prod/shop/*'
                """)

        @OptionGroup var target: SecretGrantOptions
        @OptionGroup var reset: ResetOption<Term>
        @OptionGroup var confirmation: Confirmation<PlainConsent>
        @OptionGroup var options: ClientOptions

        func validate() throws {
            let given = Set(target.termOptions)
            try reset.validate(
                given: Dictionary(uniqueKeysWithValues: Term.allCases.map { ($0, given.contains("--\($0.rawValue)")) }))
        }

        func run() async throws {
            if target.isForPeople { return try await grantToPeople() }
            let (grantee, grant, repository) = try await target.resolve(options)
            if let repository { return try await give(grant, to: repository) }
            if confirmation.isDryRun { return FileHandles.print(grant.document + "\n") }
            let arn = try await grantee.arn()
            let (changed, bypasses) = try await withConsentToBypass { try await grantee.add(grant, acceptsBypass: $0) }
            let permissionText = "\(grant.access == .read ? "read" : "read and write") \(grant.pattern.text)"
            var lines = [
                "The policy \(grant.policyName) \(changed ? "now" : "already") allows \(grantee.displayName) to \(permissionText)"
            ]
            if grantee.kind == .role, grantee.name.lowercased() == AccessGrant.roleName {
                lines.append("Everybody who has a grant or approves requests has this role.")
            }
            lines += Self.lines(forBypasses: bypasses)
            try CommandReport(
                Change(
                    principal: arn, policyName: grant.policyName, changed: changed,
                    bypasses: bypasses.isEmpty ? nil : bypasses), text: lines.map { $0.asOneLine + "\n" }.joined()
            ).print(as: options.format)
            if grantee.kind == .role { await grantee.client.warnOfBypassedApprovals(inRole: grantee.name) }
            await grantee.client.warnIfNothingMatches(grant.pattern)
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "revoke",
            abstract: "Remove what 'conclave access grant' added for the same grantee and secrets.",
            discussion: """
                It removes the whole grant for good, and so refuses terms such as --for and --approvers. It then lists \
                the other statements that may still allow reading any of these secrets, and whatever else gives the \
                grantee access, also to keys.

                It waits briefly for the regions that share the account. If one has not confirmed, it names that \
                region, and the exit status is 1; repeat the command until the status is 0.

                Example:
                  conclave access revoke --team payments --read 'prod/payments/*'
                """)

        @OptionGroup var target: SecretGrantOptions
        @OptionGroup var options: ClientOptions

        static let repeatSentence = "An earlier run has removed the grant."

        func validate() throws {
            guard target.termOptions.isEmpty else {
                throw ValidationError(
                    "Nothing was changed, since revoke removes the whole grant, permanently. To do that, leave out "
                        + "\(target.termOptions.joined(separator: ", ")). To change a grant's terms, repeat 'conclave access grant'."
                )
            }
        }

        func run() async throws {
            if target.isForPeople { return try await revokeFromPeople() }
            let (grantee, grant, repository) = try await target.resolve(options)
            let check = try await RevocationCheck(grantee.client)
            let label = "\(grantee.kind.rawValue) \(grantee.name) \(grant.policyName)".lowercased()
            if let repository, try await !repository.exists() {
                let regions = await check.confirmation(ofGrant: label, isRemoved: false)
                guard regions.isRepeat else {
                    throw regions.failure(
                        ofMissingGrant: "\(repository.trust.label) has no grants, so nothing was changed; "
                            + "'conclave access list' shows the grants")
                }
                let change = Change(principal: repository.arn, policyName: grant.policyName, changed: false)
                return try CommandReport(
                    regions.adding(to: change), text: "\(Self.repeatSentence)\n\(regions.text)",
                    failure: regions.failure
                ).print(as: options.format)
            }
            let arn = try await grantee.arn()
            let row = await grantee.listedRow(of: grant)
            let changed = try await grantee.remove(grant)
            // A role without grants may be left from an interrupted call, and would keep its pinned ID.
            var keptReason: RepositoryRole.KeptReason?
            if let repository { keptReason = await deleteIfUnused(repository) }
            let regions = await check.confirmation(
                ofGrant: label, isRemoved: changed || repository != nil && keptReason == nil)
            let warnings = changed ? row?.fileWarnings ?? [] : []
            func otherAccess() async -> OtherAccess {
                await OtherAccess(
                    kind: grantee.kind.rawValue.lowercased(), name: grantee.name,
                    revoked: changed ? grant.pattern : nil,
                    asking: grantee.client)
            }
            if let repository, keptReason == nil {
                // Without a row, the caller may not list the grants, and another call would be denied too.
                let other = row == nil ? nil : await otherAccess()
                let change = Change(
                    principal: arn, policyName: grant.policyName, changed: true, stillAllowedBy: [], unchecked: [],
                    otherAccess: [], personalLogins: other?.personalLogins, roleDeleted: true)
                defer { other?.printPersonalLogins() }
                return try CommandReport(
                    regions.adding(to: change),
                    text: "\(repository.trust.label) has no grant left. Deleted its role, which ends its sessions.\n"
                        + regions.text, warnings: warnings, failure: regions.failure
                ).print(as: options.format)
            }
            let remaining = await RemainingAccess(of: grantee, arn: arn, after: grant)
            var lines = changed ? ["Removed the policy \(grant.policyName) from \(grantee.displayName)."] : []
            if regions.isRepeat { lines.append(Self.repeatSentence) }
            if !remaining.statements.isEmpty {
                lines +=
                    ["These may still allow \(grantee.displayName) to read \(grant.pattern.text), or a part of it:"]
                    + remaining.statements.map { "  " + $0 }
            } else if changed, remaining.unchecked.isEmpty {
                lines.append("No other statement allows \(grantee.displayName) to read \(grant.pattern.text)")
            }
            lines += remaining.unchecked.map { "Not checked: " + $0 }
            if let keptReason { lines.append(keptReason.sentences) }
            let other = await otherAccess()
            let change = Change(
                principal: arn, policyName: grant.policyName, changed: changed,
                stillAllowedBy: remaining.statements, unchecked: remaining.unchecked, otherAccess: other.sources,
                personalLogins: other.personalLogins, roleDeleted: repository.map { _ in false },
                roleKeptReason: keptReason?.text)
            let isDone = changed || regions.isRepeat
            let noGrant = regions.failure(
                ofMissingGrant:
                    "\(grantee.displayName) has no grant --\(grant.access) \(grant.pattern.text.shellQuoted), so nothing was changed; "
                    + "name the grantee and the secrets as in 'conclave access grant'")
            defer { if changed { other.printNotes() } }
            try CommandReport(
                regions.adding(to: change),
                text: lines.map { $0.asOneLine + "\n" }.joined() + (isDone ? regions.text : ""),
                warnings: warnings, failure: isDone ? regions.failure : noGrant
            ).print(as: options.format)
        }
    }

    private struct Change: Encodable {
        let principal: String
        let policyName: String
        let changed: Bool
        var bypasses: [String]?
        var stillAllowedBy: [String]?
        var unchecked: [String]?
        /// Nil if it was not checked.
        var otherAccess: [String]?
        /// Nil if they were not checked.
        var personalLogins: [CoveredLogin]?
        /// Only for a repository.
        var roleDeleted: Bool?
        var roleKeptReason: String?
    }
}
