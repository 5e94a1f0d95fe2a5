package import AuditRecords
package import AuditTrail
internal import Encodings
internal import JSON

/// An audit record in CloudTrail's format (audit.md section 1).
package struct CloudTrailEvent: Sendable {
    static let serviceDomainSuffix = ".amazonaws.com"

    package let entry: AuditEntry
    let region: String
    /// The account that is looking up the event; nil for operators, who see everything.
    var viewerAccount: String? { didSet { hideOtherAccountsKey() } }
    package private(set) var fields: AuditFields

    package init(_ entry: AuditEntry, region: String) {
        self.entry = entry
        self.region = region
        fields = entry.record.fields
    }

    package var name: String { fields[.action] ?? "" }
    package var time: String { Self.timestampText(ofSecond: entry.record.time / 1_000) }
    package var json: String { JSONWriter.text { write(to: &$0) } }

    var kind: AuditKind? { fields[.kind].flatMap(AuditKind.init) }
    var source: String { fields[.service].map { $0 == "conclave" ? $0 : $0 + Self.serviceDomainSuffix } ?? "" }
    /// Whether the caller belongs to an account other than the viewer's. If so, that account's names are hidden from
    /// the viewer.
    var isCrossAccount: Bool { viewerAccount != nil && viewerAccount != fields[.account] }

    var resources: [(arn: String, account: String, type: String)] {
        fields.values(.resource).compactMap { text in
            guard let arn = ARN(text), !isCrossAccount || arn.account == viewerAccount else { return nil }
            let type = String(arn.resource.prefix { !":/".contains($0) })
            return (text, arn.account, Self.resourceTypes[type] ?? "AWS::Unknown")
        }
    }

    private static let resourceTypes = [
        "secret": "AWS::SecretsManager::Secret", "function": "AWS::Lambda::Function",
        "parameter": "AWS::SSM::Parameter", "user": "AWS::IAM::User",
        "role": "AWS::IAM::Role", "group": "AWS::IAM::Group", "policy": "AWS::IAM::Policy",
        "instance-profile": "AWS::IAM::InstanceProfile",
        "oidc-provider": "AWS::IAM::OIDCProvider", "key": "AWS::KMS::Key", "alias": "AWS::KMS::Alias",
    ]

    /// The record's details, sorted by name. Multiple values of one name are joined.
    package var details: [(name: String, value: String)] {
        Dictionary(grouping: fields.values(.detail)) { String($0.unicodeScalars.prefix { $0 != "=" }) }
            .map { name, texts in
                (name, texts.map { String($0.unicodeScalars.dropFirst(name.count + 1)) }.joined(separator: ", "))
            }.sorted(by: <)
    }

    /// Hides the key behind a session from an account's viewer, if the key is another account's.
    private mutating func hideOtherAccountsKey() {
        guard viewerAccount != nil, fields.has(.role), case let details = fields.values(.detail),
            details.contains(where: { $0.hasPrefix("sourceAccount=") })
        else { return }
        let ownKey = fields[.accessKey]
        fields = fields.without(.accessKey).without(.detail)
        fields.add(.accessKey, ownKey)
        for detail in details where !detail.hasPrefix("sessionSource=") { fields.add(.detail, detail) }
    }

    func write(to json: inout JSONWriter) {
        let isSystemEvent = kind == .act
        json.member("eventVersion", "1.11")
        json.object("userIdentity") { writeIdentity(to: &$0) }
        json.member("eventTime", time)
        json.member("eventSource", source)
        json.member("eventName", name)
        json.member("awsRegion", region)
        json.member("sourceIPAddress", ifPresent: isSystemEvent ? source : fields[.address])
        json.member("userAgent", ifPresent: isSystemEvent ? source : fields[.userAgent])
        json.member("errorCode", ifPresent: fields[.errorCode])
        json.member("errorMessage", ifPresent: isCrossAccount ? nil : fields[.errorMessage])
        json.name("requestParameters")
        if !isCrossAccount, let parameters = fields[.parameters] { json.value(json: parameters) } else { json.null() }
        json.name("responseElements")
        writeResponse(to: &json)
        json.object("additionalEventData") { writeAdditionalEventData(to: &$0) }
        json.member("requestID", entry.record.requestID.description)
        json.member("eventID", entry.head.link.description)
        json.member("readOnly", kind == .read)
        json.array("resources", resources) { json, resource in
            json.object {
                $0.member("accountId", resource.account)
                $0.member("type", resource.type)
                $0.member("ARN", resource.arn)
            }
        }
        json.member("eventType", isSystemEvent ? "AwsServiceEvent" : "AwsApiCall")
        json.member("managementEvent", true)
        json.member("recipientAccountId", ifPresent: viewerAccount ?? fields[.account])
        json.member("eventCategory", "Management")
        if let reason = fields[.addendum] { json.object("addendum") { $0.member("reason", reason) } }
        guard viewerAccount == nil else { return }
        json.object("conclave") {
            $0.member("node", Int64(clamping: entry.node))
            $0.member("record", Int64(clamping: entry.head.count))
            $0.member("outcome", ifPresent: fields[.outcome])
            $0.member("timeMillis", entry.record.time)
        }
    }

    private func writeIdentity(to json: inout JSONWriter) {
        let type = isCrossAccount ? "AWSAccount" : fields[.callerType] ?? "AWSService"
        json.member("type", type)
        json.member("principalId", ifPresent: fields[.callerID])
        json.member("accountId", ifPresent: fields[.account])
        if isCrossAccount { return }
        if kind == .act { json.member("invokedBy", source) }
        json.member("arn", ifPresent: fields[.caller])
        json.member("accessKeyId", ifPresent: fields[.accessKey])
        if ["IAMUser", "WebIdentityUser", "Operator"].contains(type) {
            json.member("userName", ifPresent: fields[.callerName])
        }
        guard let start = fields[.sessionStart].flatMap({ Int64($0) }) else {
            return json.member("identityProvider", ifPresent: fields[.provider])
        }
        json.object("sessionContext") { json in
            if let role = fields[.role] {
                json.object("sessionIssuer") {
                    $0.member("type", "Role")
                    $0.member("principalId", ifPresent: fields[.callerID]?.split(separator: ":").first.map(String.init))
                    $0.member("arn", role)
                    $0.member("accountId", ifPresent: fields[.account])
                    $0.member("userName", ifPresent: role.split(separator: "/").last.map(String.init))
                }
            }
            if let provider = fields[.provider] {
                json.object("webIdFederationData") { $0.member("federatedProvider", provider) }
            }
            json.member(
                "attributes",
                [
                    "creationDate": Self.timestampText(ofSecond: start),
                    "mfaAuthenticated": fields[.secondFactor] ?? "false",
                ])
            json.member("sourceIdentity", ifPresent: fields[.sourceIdentity])
        }
    }

    private func writeResponse(to json: inout JSONWriter) {
        guard fields[.outcome] == AuditOutcome.ok.rawValue else { return json.null() }
        if case let keys = fields.values(.issuedKey), !keys.isEmpty {
            let recipientARNs = fields.values(.issuedTo)
            return json.object {
                // Only a runner receives several keys. Otherwise, several keys mean that the call was retried, and the
                // last key is the valid one.
                let issuedKeyIDs = name == "ReceiveInvocations" ? keys[...] : keys.suffix(1)
                $0.member(
                    recipientARNs.isEmpty ? "accessKey" : "credentials",
                    ["accessKeyId": issuedKeyIDs.joined(separator: ", ")])
                if !recipientARNs.isEmpty {
                    $0.member(
                        name.hasPrefix("Get") ? "user" : "assumedRoleUser",
                        ["arn": recipientARNs.joined(separator: ", ")])
                }
                if name == "AssumeRoleWithWebIdentity" { writeWebIdentity(to: &$0) }
            }
        }
        if fields[.service] == "ssm", let version = fields[.versionWritten].flatMap({ Int64($0) }) {
            return json.object { $0.member("version", version) }
        }
        guard kind == .write, fields.has(.secret) else { return json.null() }
        json.object {
            $0.member("arn", ifPresent: fields[.resource])
            $0.member("versionId", ifPresent: fields[.versionWritten])
        }
    }

    /// A web identity's caller ID has the form `provider:audience:subject`.
    private func writeWebIdentity(to json: inout JSONWriter) {
        guard let provider = fields[.provider], let subject = fields[.callerName], let id = fields[.callerID] else {
            return
        }
        json.member("subjectFromWebIdentityToken", subject)
        json.member("provider", provider)
        json.member(
            "audience",
            String(decoding: id.utf8.dropFirst(provider.utf8.count + 1).dropLast(subject.utf8.count + 1), as: UTF8.self)
        )
    }

    private func writeAdditionalEventData(to json: inout JSONWriter) {
        if fields.has(.denied) {
            json.array("denied", resources.map(\.arn).filter(fields.values(.denied).contains)) { $0.string($1) }
        }
        if isCrossAccount { return }
        for (name, value) in details {
            json.name(name)
            json.string(value)
        }
        if kind == .act, fields[.service] != "kms", fields[.service] != "ssm" {
            json.member("SecretId", ifPresent: fields[.resource])
        }
        json.member("sourceAccessKeyId", ifPresent: fields.values(.accessKey).dropFirst().first)
        if fields.has(.versionRead) { json.array("versionsRead", fields.values(.versionRead)) { $0.string($1) } }
        if fields.has(.key) { json.array("keysUsed", fields.values(.key)) { $0.string($1) } }
    }

    /// Formats a time like `2026-01-31T23:59:59Z`.
    static func timestampText(ofSecond second: Int64) -> String {
        func twoDigits(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
        let date = CivilDate(daysSince1970: second / 86_400)
        let secondOfDay = Int(second % 86_400)
        return
            "\(date.year)-\(twoDigits(date.month))-\(twoDigits(date.day))T\(twoDigits(secondOfDay / 3_600)):\(twoDigits(secondOfDay / 60 % 60)):\(twoDigits(secondOfDay % 60))Z"
    }
}
