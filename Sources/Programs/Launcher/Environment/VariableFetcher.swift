internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import HTTPClient
internal import SecretReader

/// Fetches all variables of a selection, or none.
struct VariableFetcher: Sendable {
    let selection: SecretSelection
    let program: UserProgram
    var client: FailoverClient

    /// Fetches the variables and closes the connection, since the next fetch may be days away.
    ///
    /// - Throws: ``ClientFailure`` if a secret is missing or access is denied, or if the program could not start with
    ///   these variables.
    mutating func fetch(isFirstFetch: Bool) async throws(ClientFailure) -> SecretVariables {
        // Use fresh credentials, since a key in a file may have been replaced.
        client = FailoverClient(failover: client.failover, settings: client.settings, credentials: nil, logger: nil)
        do throws(ClientFailure) {
            let variables = try await fetchVariables(isFirstFetch: isFirstFetch)
            await client.close()
            return variables
        } catch {
            await client.close()
            throw error
        }
    }

    private mutating func fetchVariables(isFirstFetch: Bool) async throws(ClientFailure) -> SecretVariables {
        var prefixMatches: [(name: String, reference: ValueReference)] = []
        for folder in selection.folders {
            prefixMatches += try await listSecretNames(in: folder).map {
                (String($0.dropFirst(folder.count)), ValueReference(id: $0))
            }
        }
        var fetchedVersions = FetchedVersions()
        for path in selection.parameterPaths {
            // The name of a top-level parameter is returned without a leading slash.
            prefixMatches += try await fetchParameters(below: path, into: &fetchedVersions).map {
                (String($0.source.id.trimmingPrefix(path)), $0)
            }
        }
        // Read one at a time and stop at the first failure: if an `--env-file` contains secret values instead of
        // references, its remaining values must not be sent to the cluster.
        for reference in selection.references + prefixMatches.map(\.reference) {
            fetchedVersions = try await client.read([reference], adding: fetchedVersions)
            do throws(ClientFailure) { _ = try fetchedVersions.version(of: reference) } catch {
                throw isFirstFetch ? await explain(error, reference) : error
            }
        }

        var variables = SecretVariables(inheritedNames: program.inheritedNames)
        for assignment in selection.explicitAssignments {
            let reference = assignment.reference
            do throws(ClientFailure) {
                try variables.set(
                    assignment.variable, to: try fetchedVersions.value(of: reference),
                    from: Self.origin(reference, reference.member))
            } catch { throw assignment.location.map(error.withContext) ?? error }
        }
        for reference in selection.jsonSecrets {
            for (name, value) in try fetchedVersions.version(of: reference).members() {
                try variables.setDerived(value, as: name, from: Self.origin(reference, name))
            }
        }
        for (name, reference) in prefixMatches {
            try variables.setDerived(try fetchedVersions.value(of: reference), as: name, from: Self.origin(reference))
        }
        try program.checkSize(of: variables)
        return variables
    }

    private mutating func listSecretNames(in folder: String) async throws(ClientFailure) -> [String] {
        let names = try await client.search(SecretSearch(prefix: folder)).names
        guard !names.isEmpty else {
            let advice = "check the name, and that you are allowed secretsmanager:DescribeSecret there"
            let hint = folder.hasPrefix("/") ? "; for parameters, write ssm: before the path" : ""
            throw ClientFailure("found no secret in '\(folder)'; \(advice)\(hint)")
        }
        return names
    }

    private mutating func fetchParameters(below path: String, into fetchedVersions: inout FetchedVersions)
        async throws(ClientFailure) -> [ValueReference]
    {
        let references: [ValueReference]
        do throws(ClientFailure) {
            references = try await client.readParameters(below: path, into: &fetchedVersions)
        } catch {
            throw error.withContext("cannot read the parameters below '\(path)'")
        }
        guard !references.isEmpty else { throw ClientFailure("found no parameter below '\(path)'; check the path") }
        return references
    }

    /// Explains the failure of a reference that has never worked, and so may be mistyped or not a reference at all.
    private mutating func explain(_ failure: ClientFailure, _ reference: ValueReference) async -> ClientFailure {
        // A mistyped name outside the scope of a policy is reported as denied, not as missing.
        let isMissingOrDenied = ["ResourceNotFoundException", "AccessDeniedException"].contains(failure.code)
        let suggestion =
            isMissingOrDenied && reference.source.kind == .secret
            ? await client.suggestion(for: reference.source.id) : nil
        var text = failure.description
        if let assignment = selection.explicitAssignments.first(where: { $0.reference == reference }),
            let line = assignment.location
        {
            // Text that begins with `ssm:` is clearly a reference and not a value, so it is safe to quote.
            if reference.source.kind == .parameter { return failure.withContext(line) }
            // Omit the cluster's message, which may quote the reference, and that may really be a secret value.
            text =
                "cannot read the secret for \(assignment.variable) in \(line): the cluster refuses: \(failure.code ?? "no reason given")"
            if isMissingOrDenied || failure.code == "ValidationException" {
                text += "; each value in the file must name a secret that you may read"
            }
        }
        return ClientFailure(text + (suggestion.map { (text.hasSuffix(".") ? " " : ". ") + $0 } ?? ""))
    }

    private static func origin(_ reference: ValueReference, _ member: String? = nil) -> String {
        member.map { "the member '\($0.asOneLine)' of '\(reference.source.id)'" } ?? reference.source.displayName
    }
}
