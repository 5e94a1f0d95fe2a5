internal import AWSClient
internal import CommandLine

/// Fetches all variables of a selection, or none.
struct VariableFetcher: Sendable {
    let selection: SecretSelection
    let program: UserProgram
    var client: FailoverClient

    /// Fetches the variables and closes the connection, since the next fetch may be days away.
    ///
    /// - Throws: ``ClientFailure`` if a secret is missing or access is denied, or if the program could not start with
    ///   these variables.
    mutating func fetch(isFirst: Bool) async throws(ClientFailure) -> SecretVariables {
        // Use fresh credentials, since a key in a file may have been replaced.
        client = FailoverClient(nodes: client.nodes, settings: client.settings, credentials: nil, logger: nil)
        do throws(ClientFailure) {
            let variables = try await variables(isFirst: isFirst)
            await client.close()
            return variables
        } catch {
            await client.close()
            throw error
        }
    }

    private mutating func variables(isFirst: Bool) async throws(ClientFailure) -> SecretVariables {
        var prefixed: [(name: String, reference: ValueReference)] = []
        for folder in selection.folders {
            prefixed += try await names(in: folder).map { (String($0.dropFirst(folder.count)), ValueReference(id: $0)) }
        }
        var readings = FetchedVersions()
        for path in selection.paths {
            // The name of a top-level parameter is returned without a leading slash.
            prefixed += try await parameters(below: path, into: &readings).map {
                (String($0.source.id.trimmingPrefix(path)), $0)
            }
        }
        // Read one at a time and stop at the first failure: if a file contains values instead of references, the others
        // must not be sent.
        for reference in selection.references + prefixed.map(\.reference) {
            readings = try await client.read([reference], adding: readings)
            do throws(ClientFailure) { _ = try readings.version(of: reference) } catch {
                throw isFirst ? await explain(error, reference) : error
            }
        }

        var variables = SecretVariables(inherited: program.inheritedNames)
        for assignment in selection.named {
            let reference = assignment.reference
            do throws(ClientFailure) {
                try variables.set(
                    assignment.variable, to: try readings.value(of: reference),
                    from: Self.origin(reference, reference.member))
            } catch { throw assignment.line.map(error.withContext) ?? error }
        }
        for reference in selection.objects {
            for (name, value) in try readings.version(of: reference).members() {
                try variables.offer(value, as: name, from: Self.origin(reference, name))
            }
        }
        for (name, reference) in prefixed {
            try variables.offer(try readings.value(of: reference), as: name, from: Self.origin(reference))
        }
        try program.checkSize(of: variables)
        return variables
    }

    private mutating func names(in folder: String) async throws(ClientFailure) -> [String] {
        let names = try await client.search(SecretSearch(prefix: folder)).names
        guard !names.isEmpty else {
            let advice = "check the name, and that you are allowed secretsmanager:DescribeSecret there"
            let hint = folder.hasPrefix("/") ? "; for parameters, write ssm: before the path" : ""
            throw ClientFailure("found no secret in '\(folder)'; \(advice)\(hint)")
        }
        return names
    }

    private mutating func parameters(below path: String, into readings: inout FetchedVersions)
        async throws(ClientFailure) -> [ValueReference]
    {
        let references: [ValueReference]
        do throws(ClientFailure) { references = try await client.readParameters(below: path, into: &readings) } catch {
            throw error.withContext("cannot read the parameters below '\(path)'")
        }
        guard !references.isEmpty else { throw ClientFailure("found no parameter below '\(path)'; check the path") }
        return references
    }

    /// Explains the failure of a reference that has never worked, and so may be mistyped or not a reference at all.
    private mutating func explain(_ failure: ClientFailure, _ reference: ValueReference) async -> ClientFailure {
        // A mistyped name outside the scope of a policy is reported as denied, not as missing.
        let isUnknown = ["ResourceNotFoundException", "AccessDeniedException"].contains(failure.code)
        let suggestion =
            isUnknown && reference.source.kind == .secret ? await client.suggestion(for: reference.source.id) : nil
        var text = failure.description
        if let assignment = selection.named.first(where: { $0.reference == reference }), let line = assignment.line {
            // Text that begins with `ssm:` is clearly a reference and not a value, so it is safe to quote.
            if reference.source.kind == .parameter { return failure.withContext(line) }
            // Omit the cluster's message, which may quote the text.
            text =
                "cannot read the secret for \(assignment.variable) in \(line): the cluster refuses: \(failure.code ?? "no reason given")"
            if isUnknown || failure.code == "ValidationException" {
                text += "; each value in the file must name a secret that you may read"
            }
        }
        return ClientFailure(text + (suggestion.map { (text.hasSuffix(".") ? " " : ". ") + $0 } ?? ""))
    }

    private static func origin(_ reference: ValueReference, _ member: String? = nil) -> String {
        member.map { "the member '\($0.asOneLine)' of '\(reference.source.id)'" } ?? reference.source.subject
    }
}
