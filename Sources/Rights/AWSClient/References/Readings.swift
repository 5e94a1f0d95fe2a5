internal import CommandLine
package import Crypto
internal import JSON

/// What the cluster answered for some references. All members of one secret come from one version.
package struct Readings: Sendable {
    private var results: [Reference.Source: Result<Reading, ClientFailure>] = [:]
    /// The first answer for each version asked of each ARN: a secret may be named in several ways, and change between two calls.
    private var firstReadings: [Reference.Source: Reading] = [:]

    package init() {}

    /// - Throws: ``ClientFailure`` that names the secret, with the cluster's code if the cluster has refused.
    package func reading(of reference: Reference) throws(ClientFailure) -> Reading {
        guard let result = results[reference.source.explicit] else { throw ClientFailure("\(reference.source.subject) was not fetched") }
        let reading = try result.get()
        if let wanted = reference.isSecureString, let type = reading.parameterType, wanted != (type == "SecureString") {
            throw ClientFailure("\(reference.source.subject) is a \(type.asOneLine); use 'resolve:\(wanted ? "ssm" : "ssm-secure"):' for it")
        }
        return reading
    }

    /// The whole value, or the member that the reference names.
    package func value(of reference: Reference) throws(ClientFailure) -> SecretBytes {
        let reading = try reading(of: reference)
        guard let member = reference.member else { return reading.value.bytes }
        return try reading.member(member)
    }

    /// The versions that these references got, each once, in the order of the references.
    package func distinctReadings(of references: [Reference]) -> [Reading] {
        var seen: Set<[String]> = []
        return references.compactMap { try? reading(of: $0) }.filter { seen.insert([$0.arn, $0.versionID]).inserted }
    }

    func has(_ source: Reference.Source) -> Bool { results[source] != nil }

    /// - Parameter answer: Of GetSecretValue or GetParameter.
    mutating func add(_ answer: SecretsAnswer, for source: Reference.Source) {
        let subject = "cannot read \(source.subject)"
        guard answer.status == 200 else {
            results[source] = .failure(ClientFailure(status: answer.status, code: answer.code, message: answer.message).about(subject))
            return
        }
        let reading = source.kind == .secret ? Reading(secret: answer, id: source.id) : answer.members?["Parameter"].flatMap(Reading.init(parameter:))
        guard let reading else {
            results[source] = .failure(ClientFailure("\(subject): the answer holds no value"))
            return
        }
        add(reading, for: source)
    }

    fileprivate mutating func add(_ reading: Reading, for source: Reference.Source) {
        var asked = source
        asked.id = reading.arn
        let first = firstReadings[asked] ?? reading
        firstReadings[asked] = first
        results[source] = .success(first)
    }
}

extension Reading {
    fileprivate init?(secret answer: SecretsAnswer, id: String) {
        guard let versionID = answer.members?["VersionId"]?.text, let value = answer.value else { return nil }
        self.init(arn: answer.members?["ARN"]?.text ?? id, name: answer.members?["Name"]?.text ?? id, versionID: versionID, value: value)
    }
}

extension Reference.Source {
    /// With the default stage spelled out: a policy may allow only calls that name AWSCURRENT.
    fileprivate var explicit: Self { kind == .secret && stage == nil && versionID == nil ? Self(id: id, stage: VersionPlan.currentLabel) : self }
}

extension FailoverClient {
    /// Fetches each secret once. One that is missing or refused says nothing of the others: ``Readings`` throws when it is used.
    ///
    /// - Parameter known: Readings to add to. Their secrets are not fetched again.
    /// - Throws: ``ClientFailure`` if there are no credentials, or no node answers.
    package mutating func read(_ references: [Reference], adding known: Readings = Readings()) async throws(ClientFailure) -> Readings {
        var readings = known
        for source in references.map(\.source.explicit) where !readings.has(source) { readings.add(try await get(source), for: source) }
        return readings
    }

    /// Adds all parameters below a path to the readings, ten with each call.
    ///
    /// - Returns: References to them, in the cluster's order.
    package mutating func readParameters(below path: String, into readings: inout Readings) async throws(ClientFailure) -> [Reference] {
        var references: [Reference] = []
        var token: String?
        repeat {
            let page = try await page(of: "GetParametersByPath", ParameterEntry.service) { json in
                json.member("Path", path)
                json.member("Recursive", true)
                json.member("WithDecryption", true)
                json.member("NextToken", ifAny: token)
            }
            for entry in page.list("Parameters") {
                guard let reading = Reading(parameter: entry) else { throw ClientFailure("the answer has a parameter without a value") }
                var reference = Reference(id: reading.name)
                reference.source.kind = .parameter
                readings.add(reading, for: reference.source)
                references.append(reference)
            }
            token = page["NextToken"]?.text
        } while token != nil
        return references
    }

    private mutating func get(_ source: Reference.Source) async throws(ClientFailure) -> SecretsAnswer {
        switch source.kind {
        case .secret:
            try await call("GetSecretValue") { json in
                json.member("SecretId", source.id)
                json.member("VersionStage", ifAny: source.stage)
                json.member("VersionId", ifAny: source.versionID)
            }
        case .parameter:
            try await call("GetParameter", of: ParameterEntry.service) { json in
                json.member("Name", source.selectedName)
                json.member("WithDecryption", true)
            }
        }
    }
}
