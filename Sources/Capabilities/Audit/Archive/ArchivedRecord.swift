internal import AuditRecords
internal import AuditTrail
internal import Encodings
internal import Identities
internal import JSON

/// One line of an archive object. Reverses ``CloudTrailEvent`` for the fields that searches match and tables show.
///
/// One query thus serves both the cluster and the archive. A field that becomes searchable must be added here too.
struct ArchivedRecord {
    /// The end of the year 9999, in milliseconds since 1970.
    private static let timeMax = 253_402_300_799_999

    let line: String
    let node: ArchiveNode
    let entry: AuditEntry
    /// The JSON does not say whether this is a signed-in person's name, so searches match it and tables omit it.
    private let sourceIdentity: String?

    var number: UInt64 { entry.head.count }
    var time: Int64 { entry.record.time }

    /// Returns nil if the line is not an audit record.
    init?(line bytes: ArraySlice<UInt8>) {
        var limits = JSONLimits()
        limits.depth = 64
        limits.values = 1 << 20
        guard let event = try? JSONReader.read(bytes.span.bytes, limits: limits), let position = event["conclave"],
            let nodeID = position["node"]?.integer(in: 0...Int.max),
            let number = position["record"]?.integer(in: 1...Int.max),
            let time = position["timeMillis"]?.integer(in: 0...Self.timeMax), let region = event["awsRegion"]?.text,
            let eventID = event["eventID"]?.text.flatMap(AuditID.init),
            let requestID = event["requestID"]?.text.flatMap(AuditID.init)
        else { return nil }
        line = String(decoding: bytes, as: UTF8.self).redactingTokens
        node = ArchiveNode(region: region, id: UInt64(nodeID))
        entry = AuditEntry(
            node: node.id, head: ChainHead(count: UInt64(number), link: eventID),
            record: AuditRecord(Self.fields(of: event), at: Int64(time), requestID: requestID))
        sourceIdentity = event["userIdentity"]?["sessionContext"]?["sourceIdentity"]?.text
    }

    func matches(_ query: AuditQuery) -> Bool {
        let record = entry.record
        guard query.since <= time, time <= query.until, query.matches(requestID: record.requestID) else {
            return false
        }
        var fields = record.fields
        fields.add(.callerName, sourceIdentity)
        return query.matches(fields)
    }

    private static func fields(of event: JSONValue) -> AuditFields {
        let isSystemEvent = event["eventType"]?.text == "AwsServiceEvent"
        var fields = AuditFields()
        fields.add(.service, event["eventSource"]?.text?.replacing(CloudTrailEvent.serviceDomainSuffix, with: ""))
        fields.add(.action, event["eventName"]?.text)
        if !isSystemEvent { fields.add(.address, event["sourceIPAddress"]?.text) }
        fields.add(.errorCode, event["errorCode"]?.text)
        fields.add(.outcome, event["conclave"]?["outcome"]?.text)
        if let identity = event["userIdentity"] { addCaller(identity, to: &fields) }
        addResources(of: event, to: &fields)
        fields.add(.issuedKey, event["responseElements"]?["credentials"]?["accessKeyId"]?.text)
        guard case .object(let members)? = event["additionalEventData"] else { return fields }
        for member in members {
            if member.name == "accessRequest" {
                for id in member.value.text?.split(separator: ", ") ?? [] {
                    fields.add(.detail, ApprovedAccess.auditDetail(String(id)))
                }
            } else if member.name == "sourceAccessKeyId" {
                fields.add(.accessKey, member.value.text)
            } else if let text = member.value.text {
                if !isSystemEvent || member.name != "SecretId" { fields.add(.detail, "\(member.name)=\(text)") }
            } else if member.name == "denied" {
                fields = fields.with(.denied)
            }
        }
        return fields
    }

    private static func addCaller(_ identity: JSONValue, to fields: inout AuditFields) {
        let type = identity["type"]?.text
        let arn = identity["arn"]?.text
        let name =
            switch type {
            case "Root": "root"
            case "AssumedRole", "FederatedUser": arn?.split(separator: "/").last.map(String.init)
            default: identity["userName"]?.text
            }
        if type != "AWSService" { fields.add(.callerType, type) }
        fields.add(.caller, arn)
        fields.add(.callerName, name)
        fields.add(.account, identity["accountId"]?.text)
        fields.add(.accessKey, identity["accessKeyId"]?.text)
        fields.add(.role, identity["sessionContext"]?["sessionIssuer"]?["arn"]?.text)
    }

    private static func addResources(of event: JSONValue, to fields: inout AuditFields) {
        let parameters = event["requestParameters"] ?? .null
        let requestedNames = ([parameters["secretId"]] + parameters.list("secretIdList")).compactMap { $0?.text }
        for resource in event.list("resources") {
            guard let arn = resource["ARN"]?.text else { continue }
            fields.add(.resource, arn)
            fields.add(.account, resource["accountId"]?.text)
            guard let name = ARN(arn)?.resource(after: "secret:") else { continue }
            // A failed call records the ARN without a suffix, and the name itself may end like one: `db-backup`.
            let hasSuffix =
                name.dropLast(6).hasSuffix("-") && name.suffix(6).allSatisfy { $0.isLetter || $0.isNumber }
                && !requestedNames.contains(name)
            fields.add(.secret, hasSuffix ? String(name.dropLast(7)) : name)
        }
        // A failed CreateSecret has no ARN.
        if fields[.action] == "CreateSecret", !fields.has(.secret) { fields.add(.secret, parameters["name"]?.text) }
    }
}
