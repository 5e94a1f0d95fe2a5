internal import AuditRecords
internal import AuditTrail
internal import JSON
internal import State

/// The versions of one secret or parameter that somebody has read or written.
struct AccessedVersions: Equatable, Sendable {
    var versionIDs: Set<String> = []
    /// If set, any version that existed at that time may have been read too.
    var anyVersionUntil: Timestamp?
    var lastAccessedAt: Timestamp

    /// Stands for somebody who could read every version until that time.
    static func anything(until end: Timestamp) -> Self { Self(anyVersionUntil: end, lastAccessedAt: end) }

    mutating func merge(_ other: AccessedVersions) {
        versionIDs.formUnion(other.versionIDs)
        anyVersionUntil = [anyVersionUntil, other.anyVersionUntil].compactMap { $0 }.max()
        lastAccessedAt = max(lastAccessedAt, other.lastAccessedAt)
    }
}

/// Collects the versions that were read or written, from audit records.
struct AccessedValues: Sendable {
    /// Other calls also record a written version, but only move its labels.
    private static let valueWrites: Set<String> = ["CreateSecret", "PutSecretValue", "UpdateSecret", "PutParameter"]

    private(set) var byARN: [String: AccessedVersions] = [:]

    mutating func add(_ accessed: AccessedVersions, of arn: String) { byARN[arn, default: accessed].merge(accessed) }

    /// Every call that returns a value records its version, whichever operation it is, and even if it then fails.
    mutating func add(_ record: AuditRecord) {
        let fields = record.fields
        let time = Timestamp(millisecondsSince1970: record.time)
        let writesValue = Self.valueWrites.contains(fields[.action] ?? "")
        fields.bytes.withUnsafeBytes { bytes in
            var arn: String?
            for (field, text) in FieldReader(remainingBytes: bytes) {
                if field == .resource, !text.text.contains(":kms:") { arn = text.text }
                guard field == .versionRead || field == .versionWritten && writesValue, let arn else { continue }
                add(AccessedVersions(versionIDs: [text.text], lastAccessedAt: time), of: arn)
            }
        }
        if let arn = Self.parameterDecryptedByKMS(in: fields) {
            add(AccessedVersions(anyVersionUntil: time, lastAccessedAt: time), of: arn)
        }
    }

    /// A client can read a SecureString as ciphertext and have KMS decrypt it. That record names no version.
    private static func parameterDecryptedByKMS(in fields: AuditFields) -> String? {
        guard fields[.service] == "kms", fields[.outcome] == AuditOutcome.ok.rawValue,
            ["Decrypt", "ReEncrypt"].contains(fields[.action]), let text = fields[.parameters],
            let parameters = try? JSONReader.read(text.utf8.span.bytes)
        else { return nil }
        return (parameters["encryptionContext"] ?? parameters["sourceEncryptionContext"])?["PARAMETER_ARN"]?.text
    }
}

/// The names by which audit records identify one person who signs in.
struct PersonNames: Codable, Equatable, Sendable {
    /// The provider's `sub` claim; nil for a person who is known only by an address in a grant.
    var subject: String?
    /// The names of the person's sessions, which are also the source identity of all sessions derived from them.
    var sessionNames: [String]

    /// Selects the person's records, and those of others who have chosen one of these names.
    var query: AuditQuery {
        var query = AuditQuery()
        let names = sessionNames + [subject].compactMap { $0 }
        if names.count <= 2 {
            query.require(names.first ?? "", names.last ?? "", in: .callerName)
        } else {
            // No index supports this query, but it is needed only for a person who was renamed.
            query.require(anyOf: names.map { (.callerName, TextPattern($0)) })
        }
        return query
    }

    /// A record lists the session's name, its source identity, and then the provider's names, normally with the subject
    /// last. Release 0.9.0 recorded only the first two; such a record counts for everybody with that session name.
    /// Somebody who takes the subject as their own name can add their calls to the person's, but can hide none.
    func isCaller(in fields: AuditFields) -> Bool {
        guard let sourceIdentity = fields[.sourceIdentity] else { return false }
        let names = fields.values(.callerName)
        guard let subject else { return sessionNames.contains(sourceIdentity) }
        let providerNames = names.dropFirst().filter { $0 != sourceIdentity }
        return providerNames.last == subject
            || sessionNames.contains(sourceIdentity) && (providerNames.isEmpty || names.contains(subject))
    }
}
