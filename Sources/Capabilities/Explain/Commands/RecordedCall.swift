internal import AWSClient
internal import Audit
internal import JSON

/// Rebuilds the access query of a denied call from its audit record. The console's `audit/explain.js` does the same.
struct RecordedCall {
    /// The request members that are condition keys of the same name, by service.
    private static let conditionMembers = [
        "secretsmanager": [
            "versionId", "versionStage", "kmsKeyId", "description", "forceDeleteWithoutRecovery",
            "recoveryWindowInDays", "rotationLambdaARN", "rotateImmediately", "blockPublicPolicy",
            "forceOverwriteReplicaSecret",
        ],
        "ssm": ["recursive", "overwrite"],
        "sts": ["roleSessionName"],
        "iam": ["policyArn"],
        "kms": ["signingAlgorithm", "messageType", "macAlgorithm"],
    ]

    private let record: FoundRecord
    private let event: JSONValue

    init(_ record: FoundRecord) throws {
        self.record = record
        var limits = JSONLimits()
        limits.values = 1 << 20
        let bytes = Array(record.cloudTrailEvent.utf8)
        event = try JSONReader.read(bytes.span.bytes, limits: limits)
    }

    private var service: String { record.service ?? "" }
    private var details: JSONValue { event["additionalEventData"] ?? .null }
    var requestID: String { event["requestID"]?.text ?? "" }
    /// Why a role refused a validly signed token.
    var trustRefusal: String? { details["trustRefused"]?.text }
    /// The subject of the token, if the caller presented one to STS.
    var tokenSubject: String? {
        record.action == "AssumeRoleWithWebIdentity" ? event["userIdentity"]?["userName"]?.text : nil
    }

    /// The error message, or one for each denied secret of a batch.
    var messages: [String] {
        if let message = event["errorMessage"]?.text { return [message] }
        let messages = details.list("denied").compactMap(\.text).map {
            "In a batch, not authorized to perform: secretsmanager:GetSecretValue on resource: \($0)"
        }
        return messages.isEmpty ? [""] : messages
    }

    func query(for message: String, overrides: [String: [String]]) -> ExplainAccess {
        // A call may need several permissions; AWS's error message names the missing one.
        let words = message.split(separator: " ").map(String.init)
        func word(after marker: String) -> String? { words.drop { $0 != marker }.dropFirst().first }
        var action = service == "signin" ? "SignIn" : word(after: "perform:") ?? "\(service):\(record.action)"
        var resource = word(after: "resource:").flatMap { $0.hasPrefix("arn:") ? $0 : nil }
        var context = callerContext.merging(requestContext) { $1 }
        if ErrorPhrase.removesProtection.occurs(in: message) { context["conclave:RemovesProtection"] = ["true"] }
        // The query for a secret's value includes its key. Any other call names the key in its input, or uses several.
        if !action.hasSuffix("SecretValue"), let keyRefusal = details["keyRefused"]?.text?.split(separator: " "),
            let item = details["keyRefusedFor"]?.text?.split(separator: " ").last.map(String.init)
                ?? record.resources.last(where: { $0.contains(":parameter/") })
        {
            action = keyRefusal.first.map(String.init) ?? action
            resource = keyRefusal.last.map(String.init)
            context = callerContext
            context["kms:ViaService"] = ["\(service).\(event["awsRegion"]?.text ?? "").amazonaws.com"]
            context[service == "ssm" ? EncryptedItem.parameterKey : EncryptedItem.secretKey] = [item]
        }
        let overriddenKeys = Set(overrides.keys.map { $0.lowercased() })
        let identity = event["userIdentity"] ?? .null
        return ExplainAccess(
            principal: (identity[service == "signin" ? "userName" : "arn"] ?? identity["principalId"])?.text ?? "",
            action: action, resource: resource ?? record.secrets.first ?? record.resources.first ?? "*",
            context: context.filter { !overriddenKeys.contains($0.key.lowercased()) }.merging(overrides) { $1 })
    }

    private var callerContext: [String: [String]] {
        let session = event["userIdentity"]?["sessionContext"] ?? .null
        let values: [String: String?] = [
            "aws:SourceIp": record.address,
            "aws:RequestedRegion": details["failoverRegion"]?.text,
            "aws:UserAgent": event["userAgent"]?.text,
            "aws:SourceIdentity": session["sourceIdentity"]?.text,
            "aws:FederatedProvider": session["webIdFederationData"]?["federatedProvider"]?.text,
            "aws:TokenIssueTime": session["attributes"]?["creationDate"]?.text,
            "aws:MultiFactorAuthPresent": session["attributes"]?["mfaAuthenticated"]?.text,
        ]
        return values.compactMapValues { $0.map { [$0] } }
    }

    private var requestContext: [String: [String]] {
        let members = event["requestParameters"] ?? .null
        var context: [String: [String]] = [:]
        if record.action == "GetParametersByPath" { context["ssm:recursive"] = ["false"] }
        if record.action == "PutParameter" { context["ssm:overwrite"] = ["false"] }
        if service == "kms", ["Sign", "Verify"].contains(record.action) { context["kms:messageType"] = ["RAW"] }
        if service == "kms", record.action == "CreateKey" {
            let spec = (members["keySpec"] ?? members["customerMasterKeySpec"])?.text
            for name in ["kms:KeySpec", "kms:CustomerMasterKeySpec"] { context[name] = spec.map { [$0] } }
            for name in ["kms:KeyUsage", "kms:CustomerMasterKeyUsage"] {
                context[name] = members["keyUsage"]?.text.map { [$0] }
            }
        }
        for name in Self.conditionMembers[service] ?? [] {
            if let text = members[name]?.scalarText { context["\(service):\(name)"] = [text] }
        }
        if case .object(let pairs)? = members["encryptionContext"] {
            for pair in pairs { context["kms:EncryptionContext:\(pair.name)"] = pair.value.text.map { [$0] } }
        }
        var tagKeys = members.list("tagKeys").compactMap(\.text)
        for tag in members.list("tags") {
            guard let key = (tag["key"] ?? tag["tagKey"])?.text else { continue }
            tagKeys.append(key)
            context["aws:RequestTag/\(key)"] = [(tag["value"] ?? tag["tagValue"])?.text ?? ""]
        }
        if !tagKeys.isEmpty { context["aws:TagKeys"] = tagKeys }
        return context
    }
}

extension JSONValue {
    fileprivate var scalarText: String? {
        switch self {
        case .bool(let flag): "\(flag)"
        case .number(let number): number.text
        default: text
        }
    }
}
