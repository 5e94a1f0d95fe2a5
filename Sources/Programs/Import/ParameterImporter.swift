internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON

/// Imports parameters into the cluster, using only the public API. The next run completes an interrupted one.
struct ParameterImporter {
    var cluster: APIClient
    let isDryRun: Bool
    let overwrites: Bool
    let dropsProtection: Bool

    /// - Throws: ``ClientFailure`` if the cluster does not respond, or cannot store parameters yet.
    mutating func importItem(_ parameter: Result<ImportedParameter, InvalidValue>, named name: String) async throws
        -> ImportReport.Entry
    {
        do { return try await importParameter(try parameter.get(), name) } catch let error as InvalidValue {
            return ImportReport.Entry(name: name, result: .refused, reason: error.reason)
        }
    }

    private mutating func importParameter(_ parameter: ImportedParameter, _ name: String) async throws
        -> ImportReport.Entry
    {
        let (existingVersions, refusal) = try await cluster.history(ofParameter: name)
        if refusal?.code != "ParameterNotFound" { try refusal?.requireSuccess() }
        let plan = ParameterPlan(source: parameter.versions, existingVersions: existingVersions)
        if !plan.conflicts.isEmpty, !overwrites {
            let reason =
                "has another value in the cluster (\(plan.conflicts.joined(separator: ", "))); --overwrite replaces it"
            return ImportReport.Entry(name: name, result: .different, reason: reason)
        }
        if plan.isEmpty { return ImportReport.Entry(name: name, result: .equal) }
        let lost = plan.lostKeys(after: existingVersions.last).map(SourceProtections.phrase(forKey:))
        guard lost.isEmpty || dropsProtection else { throw InvalidValue(SourceProtections.refusal(losing: lost)) }
        if isDryRun {
            try await probePermissions(plan, of: parameter, name, isNew: existingVersions.isEmpty)
        } else {
            try await execute(plan, of: parameter, name, after: existingVersions.last)
        }
        return ImportReport.Entry(
            name: name,
            result: existingVersions.isEmpty ? .created : plan.conflicts.isEmpty ? .completed : .overwritten,
            reason: plan.versionOffset.flatMap { $0 > 0 ? "its version \($0 + 1) is version 1 in the cluster" : nil },
            skipped: plan.lostKeys(after: nil).map(SourceProtections.phrase(forKey:)))
    }

    private mutating func execute(
        _ plan: ParameterPlan, of parameter: ImportedParameter, _ name: String, after newest: ImportedParameterVersion?
    )
        async throws
    {
        // Move labels on existing versions first: a label on the oldest of 100 versions would block the writes.
        for (number, labels) in plan.labels where number <= newest?.number ?? 0 {
            try await attachLabels(number, labels, name).requireLabelsAttached()
        }
        var previous = newest
        for version in plan.writes {
            let isFirst = version.number == plan.writes[0].number
            do {
                try await write(version, of: parameter, name, after: previous, setsPolicies: isFirst)
                previous = version
                if let labels = plan.labels[version.number] {
                    try await attachLabels(version.number, labels, name).requireLabelsAttached()
                }
            } catch let error as InvalidValue
                where previous?.number != newest?.number && previous?.number != plan.writes.last?.number
            {
                throw InvalidValue(
                    "is left with an old value as its newest, until you run the command again: it \(error.reason)")
            }
        }
    }

    /// Writes one version. An overwrite keeps the fields that it omits, so fields that only the previous version has
    /// must be cleared explicitly.
    ///
    /// - Parameter setsPolicies: True for the first write, so that an expiration policy in the past rejects the whole
    ///   parameter.
    private mutating func write(
        _ version: ImportedParameterVersion, of parameter: ImportedParameter, _ name: String,
        after previous: ImportedParameterVersion?, setsPolicies: Bool
    ) async throws {
        let answer = try await cluster.call("PutParameter", of: ParameterEntry.service) { json in
            Self.writeAuthorizationFields(
                parameter, name, isNew: previous == nil, setsPolicies: setsPolicies, to: &json)
            if setsPolicies, parameter.policies.isEmpty, previous?.hasPolicies == true {
                json.member("Policies", "[{}]")
            }
            json.member("Type", version.type)
            json.member("Value", secretText: version.value.bytes)
            json.member("Description", ifPresent: version.description ?? previous?.description.map { _ in "" })
            json.member("AllowedPattern", ifPresent: version.allowedPattern ?? previous?.allowedPattern.map { _ in "" })
            json.member("DataType", ifPresent: version.dataType)
        }
        try answer.requireSuccess()
        guard answer.json?["Version"]?.integer(in: 1...Int.max) == version.number else {
            throw InvalidValue("was changed in the cluster during the import; --overwrite gives it the source's value")
        }
    }

    /// Writes the members of PutParameter that authorization can depend on.
    private static func writeAuthorizationFields(
        _ parameter: ImportedParameter, _ name: String, isNew: Bool, setsPolicies: Bool, to json: inout JSONWriter
    ) {
        json.member("Name", name)
        if isNew { SecretImporter.writeTags(parameter.tags, to: &json) } else { json.member("Overwrite", true) }
        if parameter.isAdvanced { json.member("Tier", "Advanced") }
        if setsPolicies, !parameter.policies.isEmpty {
            json.member("Policies", "[\(parameter.policies.joined(separator: ","))]")
        }
    }

    private mutating func attachLabels(_ version: Int, _ labels: [String], _ name: String) async throws -> SecretsAnswer
    {
        try await cluster.call("LabelParameterVersion", of: ParameterEntry.service) { json in
            json.member("Name", name)
            json.member("ParameterVersion", Int64(version))
            json.array("Labels", labels) { $0.string($1) }
        }
    }

    /// Probes the permissions with requests that cannot succeed: a String parameter with a key, and a label for a
    /// version that does not exist.
    private mutating func probePermissions(
        _ plan: ParameterPlan, of parameter: ImportedParameter, _ name: String, isNew: Bool
    )
        async throws
    {
        for index in plan.writes.indices.prefix(2) {
            let answer = try await cluster.call("PutParameter", of: ParameterEntry.service, isIdempotent: true) {
                json in
                Self.writeAuthorizationFields(
                    parameter, name, isNew: isNew && index == 0, setsPolicies: index == 0, to: &json)
                json.member("Type", "String")
                json.member("Value", "-")
                json.member("KeyId", "conclave-import-asks-for-the-right")
            }
            if !ErrorPhrase.keyWithoutSecureString.occurs(in: answer.message) { try answer.requireSuccess() }
        }
        guard let labels = plan.labels.values.first else { return }
        let answer = try await attachLabels(Int(Int32.max), labels, name)
        if answer.code != "ParameterNotFound", answer.code != "ParameterVersionNotFound" {
            try answer.requireSuccess()
        }
    }
}

extension SecretsAnswer {
    fileprivate func requireLabelsAttached() throws {
        try requireSuccess()
        let invalidLabels = json?.list("InvalidLabels").compactMap(\.text) ?? []
        guard invalidLabels.isEmpty else {
            throw InvalidValue(
                "did not take the labels \(invalidLabels.joined(separator: ", ")); rename them in the source")
        }
    }
}
