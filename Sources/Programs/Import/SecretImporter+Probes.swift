internal import AWSClient
internal import CommandLine
internal import JSON

/// Determines whether the cluster would accept a write, without writing.
///
/// The cluster authorizes a request before it validates it. So each probe is the real request, made invalid: it has
/// both a string and a binary value, or names a version that does not exist. Unlike IAM's policy simulator, this needs
/// no extra permission.
extension SecretImporter {
    /// - Throws: The ``InvalidValue`` that the real run would fail with.
    mutating func probeCreation(of secret: ImportedSecret, _ name: String) async throws {
        try await cluster.call("CreateSecret") { json in
            Self.writeCreation(of: secret, name, to: &json)
            Self.writeInvalidValue(to: &json)
        }.requireAuthorized()
    }

    /// - Parameter writes: The labels of each PutSecretValue.
    mutating func probeWrites(_ writes: [[String]], _ name: String) async throws {
        for labels in writes { try await probeWrite(labels, name).requireAuthorized() }
    }

    /// - Parameter label: The temporary label that history versions carry while they are written.
    mutating func probeHistoryImport(label: String, _ name: String) async throws {
        try await probeWrite([label], name).requireAuthorized()
        try await moveLabel(label, to: Self.newVersionID(), name).requireAuthorized()
    }

    mutating func canMoveLabel(_ label: String, _ name: String) async throws -> Bool {
        try await moveLabel(label, to: Self.newVersionID(), name).isAuthorized
    }

    mutating func canWrite(_ labels: [String], _ name: String) async throws -> Bool {
        try await probeWrite(labels, name).isAuthorized
    }

    private mutating func probeWrite(_ labels: [String], _ name: String) async throws -> SecretsAnswer {
        try await cluster.call("PutSecretValue") { json in
            json.member("SecretId", name)
            Self.writeLabels(labels, to: &json)
            Self.writeInvalidValue(to: &json)
        }
    }

    private static func writeInvalidValue(to json: inout JSONWriter) {
        json.member("ClientRequestToken", "conclave-import-asks-for-the-right")
        json.member("SecretString", "-")
        json.member("SecretBinary", "LQ==")
    }
}

extension SecretsAnswer {
    /// For a deliberately invalid request: whether it passed authorization and failed only for being invalid.
    fileprivate var isAuthorized: Bool { code == "InvalidParameterException" || code == "ResourceNotFoundException" }

    fileprivate func requireAuthorized() throws(InvalidValue) {
        if !isAuthorized { try requireSuccess() }
    }
}
