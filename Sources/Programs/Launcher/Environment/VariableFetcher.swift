internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import HTTPClient
internal import SecretReader

/// Fetches all variables of a selection, or none.
struct VariableFetcher: Sendable {
    let selection: SecretSelection
    let program: UserProgram
    let rules: VariableRules
    let connectionVariables: ConnectionVariables
    let client: APIClient
    /// Gets the credentials of each fetch that finds a login, since getting them again may prompt.
    let holderClient: APIClient
    let deletions = DeletionCheck()

    /// Fetches the variables and closes the client, since the next fetch may be days away.
    ///
    /// - Parameter current: The variables of the running program; nil before its first start.
    /// - Throws: ``ClientFailure`` if a secret is missing or access is denied, or if the program could not start with
    ///   these variables.
    func fetch(replacing current: SecretVariables?) async throws(ClientFailure) -> SecretVariables {
        do throws(ClientFailure) {
            let variables = try await fetchVariables(replacing: current)
            if !variables.logins.versions.isEmpty { holderClient.cachedCredentials = client.cachedCredentials }
            await client.close()
            return variables
        } catch {
            await client.close()
            throw error
        }
    }

    private func fetchVariables(replacing current: SecretVariables?) async throws(ClientFailure)
        -> SecretVariables
    {
        let deletionReports = deletions.reports
        var versions = FetchedVersions()
        var listings: [SecretSelection.Group: [ValueReference]] = [:]
        var warnings: [String] = []
        for group in selection.groups {
            switch group {
            case .members: break
            case .folder(let folder):
                let listing = try await listSecretNames(in: folder, warnsOfOmissions: current == nil)
                listings[group] = listing.results.names.map { ValueReference(id: $0) }
                versions.allowBatches(ifOfferedBy: listing.results)
                warnings += listing.warnings
            case .parameterPath(let path): listings[group] = try await fetchParameters(below: path, into: &versions)
            }
        }
        let listed = selection.groups.flatMap { listings[$0] ?? [] }
        try await deletions.checkSources(
            of: current, areAmong: Set(listed.map(\.source)), reportedBefore: deletionReports, using: client)

        // An `--env-file` may contain values instead of references, and the cluster records the name that it refuses.
        // So stop at the first failure, and begin with the shortest name, which is the least likely to be a secret
        // value.
        let references = selection.references.sorted { $0.source.id.count < $1.source.id.count }
        versions = try await client.read(
            references, adding: versions, stopsAtFailure: current != nil || !selection.explicitAssignments.isEmpty)
        for reference in references {
            do throws(ClientFailure) { _ = try versions.version(of: reference) } catch {
                guard current == nil else { throw error }
                if selection.explicitAssignments.isEmpty,
                    let summary = await client.summary(of: error, among: versions, width: nil)
                {
                    throw summary
                }
                throw await explain(error, reference)
            }
        }
        versions = try await client.read(listed, adding: versions)
        var variables = try await makeVariables(from: versions, listings: listings, replacing: current)
        variables.warnings += warnings
        variables.logins = HeldLogins(of: variables, in: versions, earlier: current?.logins) {
            program.values(with: variables)
        }
        return variables
    }

    private func makeVariables(
        from versions: FetchedVersions, listings: [SecretSelection.Group: [ValueReference]],
        replacing current: SecretVariables?
    ) async throws(ClientFailure) -> SecretVariables {
        var variables = SecretVariables(
            inheritedNames: program.inheritedNames, rules: rules
        )
        try VariableBuilder(selection: selection, versions: versions, listings: listings).addVariables(to: &variables)
        try await InheritedLogins(versions: versions, client: client).update(
            &variables, following: current?.followedNames ?? [])
        try variables.checkLogins(in: versions)
        variables.hideRestOfOuterLogins()
        connectionVariables.applyRegion(to: &variables)
        if connectionVariables.blocksFallbackProfile { variables.blockFallbackProfile() }
        try variables.addMarkers()
        try program.checkSize(of: variables)
        return variables
    }

    /// - Parameter warnsOfOmissions: Whether to look for secrets of the folder that need a request.
    private func listSecretNames(in folder: String, warnsOfOmissions: Bool) async throws(ClientFailure) -> (
        results: SecretSearch.Results, warnings: [String]
    ) {
        let search = SecretSearch.reading(folder)
        let results = try await client.search(search)
        guard results.secrets.isEmpty || warnsOfOmissions else { return (results, []) }
        let offer = await client.requestOffer(for: search, beyond: results)
        guard !results.secrets.isEmpty else {
            if let advice = offer.advice {
                throw ClientFailure("found no secret in '\(folder)' that you may read. \(advice)")
            }
            let advice = "check the name, and that you are allowed secretsmanager:GetSecretValue there"
            let hint = folder.hasPrefix("/") ? "; for parameters, write ssm: before the path" : ""
            throw ClientFailure("found no secret in '\(folder)'; \(advice)\(hint)")
        }
        return (results, offer.omissionWarning.map { [$0] } ?? [])
    }

    private func fetchParameters(below path: String, into fetchedVersions: inout FetchedVersions)
        async throws(ClientFailure) -> [ValueReference]
    {
        let references: [ValueReference]
        do throws(ClientFailure) {
            references = try await client.readParameters(below: path, into: &fetchedVersions)
        } catch {
            throw error.withContext("cannot read the parameters below '\(path)'")
        }
        guard !references.isEmpty else {
            throw ClientFailure(
                "found no parameter below '\(path)': it is not a path of parameters, or you may read none of them")
        }
        return references
    }

    /// Explains the failure of a reference that has never worked, and so may be mistyped or not a reference at all.
    private func explain(_ failure: ClientFailure, _ reference: ValueReference) async -> ClientFailure {
        // A mistyped name outside the scope of a policy is reported as denied, not as missing.
        let isMissingOrDenied = ["ResourceNotFoundException", "AccessDeniedException"].contains(failure.code)
        let suggestion =
            isMissingOrDenied && reference.source.kind == .secret
            ? await client.suggestion(for: reference.source.id) : nil
        var text = failure.description
        if let assignment = selection.explicitAssignments.first(where: { $0.reference == reference }) {
            // Text that begins with `ssm:` is clearly a reference and not a value, so it is safe to quote.
            if reference.source.kind == .parameter { return assignment.location.map(failure.withContext) ?? failure }
            // Omit the cluster's message if it may quote the reference, which may really be a secret value.
            if isMissingOrDenied || assignment.location != nil {
                text =
                    "cannot read the secret for \(assignment.variable) in \(assignment.location ?? "--env"): the cluster refuses: \(failure.code ?? "no reason given")"
            }
            if isMissingOrDenied { text += "; the text after '=' must name a secret that you may read" }
            let search = SecretSearch(prefix: reference.source.id.hasPrefix("arn:") ? "" : reference.source.id)
            if failure.code == "AccessDeniedException", let results = try? await client.search(search, pagesMax: 1),
                await !client.requestOffer(for: search, beyond: results).patterns.isEmpty
            {
                text += ". You can request access: conclave access request NAME --reason TEXT"
            }
        } else if let variable = selection.projectVariables.first(where: { $0.template.references.contains(reference) })
        {
            text = failure.withContext(variable.location).description
        }
        return ClientFailure(text + (suggestion.map { (text.hasSuffix(".") ? " " : ". ") + $0 } ?? ""))
    }
}
