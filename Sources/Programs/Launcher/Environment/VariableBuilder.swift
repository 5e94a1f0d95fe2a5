internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import SecretReader
internal import ValueScanning

/// Turns the fetched values of a selection into variables, from the highest precedence to the lowest.
struct VariableBuilder {
    private typealias Entry = SecretVariables.Entry

    let selection: SecretSelection
    let versions: FetchedVersions
    /// The contents of each folder and parameter path.
    let listings: [SecretSelection.Group: [ValueReference]]

    func addVariables(to variables: inout SecretVariables) throws(ClientFailure) {
        for assignment in selection.explicitAssignments {
            do throws(ClientFailure) { try variables.set(try entry(for: assignment)) } catch {
                throw assignment.location.map(error.withContext) ?? error
            }
        }
        try addProjectVariables(to: &variables)
        for group in selection.groups.reversed() {
            let entries =
                switch group {
                case .members(let reference): try memberEntries(of: reference)
                case .folder(let prefix), .parameterPath(let prefix):
                    try listedEntries(listings[group] ?? [], below: prefix)
                }
            try variables.addGroup(entries)
        }
        for variable in selection.projectVariables where variable.isEmpty {
            try variables.addProjectVariable(
                Entry(
                    name: variable.name, value: SecretBytes(utf8: ""), origin: variable.location, kind: .projectVariable
                ))
        }
    }

    private func entry(for assignment: VariableAssignment) throws(ClientFailure) -> Entry {
        let reference = assignment.reference
        var entry = Entry(
            name: assignment.variable, value: try versions.value(of: reference),
            origin: Self.origin(reference, reference.member), references: [reference],
            sourceARNs: arns(of: [reference]), reference: reference)
        entry.isNull = isNull(reference)
        return entry
    }

    private func isNull(_ reference: ValueReference) -> Bool {
        reference.member.flatMap { try? versions.version(of: reference).isNull($0) } == true
    }

    private func addProjectVariables(to variables: inout SecretVariables) throws(ClientFailure) {
        var byteCount = 0
        for variable in selection.projectVariables where !variable.isEmpty {
            var parts: [(value: SecretBytes, reference: ValueReference)] = []
            let value = try variable.template.render(versions) { part, reference in
                byteCount += part.count
                if byteCount <= Template.byteCountMax { parts.append((part, reference)) }
            }
            guard byteCount <= Template.byteCountMax else {
                throw ClientFailure(
                    "\(variable.location): the values of 'env' are too large for the environment; "
                        + "put large values into files with 'conclave agent'")
            }
            // The variable's name describes a placeholder only if that is the whole value.
            let whole = parts.first { $0.value.hasSameBytes(as: value) }?.reference
            let namedParts = parts.map { NamedValue($0, variable: $1 == whole ? variable.name : nil, from: $1) }
            let references = variable.template.references
            let null = references.first(where: isNull)
            let entry = Entry(
                name: variable.name, value: value, origin: variable.location, isNull: null != nil,
                references: references,
                kind: .projectVariable, sourceARNs: arns(of: references), substitutedValues: namedParts,
                reference: whole)
            if let null, whole == nil, variables.isOmitted(entry), variables.winners[variable.name] == nil,
                variables.inheritedValue(variable.name) == nil
            {
                throw ClientFailure(
                    "\(variable.location): \(Self.origin(null, null.member)) is null; store a value, or set 'nulls: text' for the text 'null'"
                )
            }
            try variables.addProjectVariable(entry)
        }
    }

    private func memberEntries(of reference: ValueReference) throws(ClientFailure) -> [Entry] {
        let version = try versions.version(of: reference)
        let kind: Entry.Kind = version.isLogin ? .loginMember : .member
        return try version.members().map { member in
            var envReference = reference
            envReference.member = member.name
            return Entry(
                name: member.name, value: member.value, origin: Self.origin(reference, member.name),
                isNull: member.isNull, references: [envReference], kind: kind, sourceARNs: [version.arn])
        }
    }

    /// Leaves out a login that the `env` map reads, since the map says in which form the program needs it.
    private func listedEntries(_ references: [ValueReference], below prefix: String)
        throws(ClientFailure) -> [Entry]
    {
        let mappedARNs = arns(of: selection.projectVariables.flatMap(\.template.references))
        var entries: [Entry] = []
        for reference in references {
            let origin = Self.origin(reference)
            do throws(ClientFailure) {
                let version = try versions.version(of: reference)
                if mappedARNs.contains(version.arn), version.isLogin { continue }
                // The name of a top-level parameter is returned without a leading slash.
                entries.append(
                    Entry(
                        name: String(reference.source.id.trimmingPrefix(prefix)),
                        value: try versions.value(of: reference), origin: origin, listedSource: reference.source,
                        references: [reference], kind: .listed, sourceARNs: [version.arn]))
            } catch {
                // Terraform, for one, creates a secret before it writes the first value.
                guard error.code == "ResourceNotFoundException" else { throw error }
            }
        }
        return entries
    }

    private func arns(of references: [ValueReference]) -> Set<String> {
        Set(versions.distinctVersions(of: references).map(\.arn))
    }

    private static func origin(_ reference: ValueReference, _ member: String? = nil) -> String {
        member.map { "the member '\($0.asOneLine)' of '\(reference.source.id)'" } ?? reference.source.displayName
    }
}
