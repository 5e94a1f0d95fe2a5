internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import JSON

/// A search result: the table columns of an audit record, and the full record in CloudTrail's format.
package struct FoundRecord: Codable, Sendable {
    static let columnHeaders = ["TIME", "NODE/RECORD", "WHO", "FROM", "WHAT", "OUTCOME", "ON"]

    let eventId: String
    package let time: String
    /// `NODE/RECORD`. Record numbers reveal the activity of all accounts, so only viewers of the whole cluster get
    /// them.
    var place: String?
    /// The caller, for display: an ARN, a type and name, another account's ID, or `(service)`.
    package let who: String
    package let address: String?
    package let service: String?
    package let action: String
    package let outcome: String?
    package let secrets: [String]
    package let resources: [String]
    let details: [String]
    /// The event as JSON, in the format of LookupEvents.
    package let cloudTrailEvent: String

    /// - Parameter json: The event's original JSON, if it was read from the archive.
    init(_ event: CloudTrailEvent, json: String? = nil) {
        let fields = event.visibleFields
        let caller = fields[.caller] ?? fields[.callerType].map { "\($0) \(fields[.callerName] ?? "")".trimmed }
        eventId = event.entry.head.link.description
        time = event.time
        action = event.name
        cloudTrailEvent = json ?? event.json
        place = event.viewerAccount == nil ? "\(event.entry.node)/\(event.entry.head.count)" : nil
        who = event.isCrossAccount ? "account \(fields[.account] ?? "")" : caller ?? "(service)"
        address = fields[.address]
        service = fields[.service]
        outcome = fields[.errorCode] ?? fields[.outcome]
        secrets = fields.values(.secret)
        resources = fields.values(.resource)
        details =
            event.isCrossAccount
            ? []
            : event.details.map { "\($0.name)=\($0.value)" }
                + fields.values(.callerName).dropFirst().map { "person=\($0)" }
    }

    var cells: [String] {
        [
            time, place ?? "-", who, address ?? "-", action, outcome ?? "-",
            ((secrets.isEmpty ? resources : secrets) + accessScope + details).joined(separator: " "),
        ]
    }

    /// The grantee, right and pattern of a call about a grant or an access request, which has no resource.
    private var accessScope: [String] {
        guard service == "conclave", resources.isEmpty,
            let parameters = (try? JSONReader.read(cloudTrailEvent.utf8.span.bytes))?["requestParameters"]
        else { return [] }
        return ["team", "person", "right", "pattern"].compactMap { name in
            parameters[name]?.text.map { "\(name)=\($0)" }
        }
    }
}

extension CloudTrailEvent {
    /// The fields that the event's viewer may see. Searches match against these, so that a filter cannot reveal a
    /// hidden field.
    var visibleFields: AuditFields {
        guard isCrossAccount else { return fields }
        var result = AuditFields()
        for field in [AuditField.service, .action, .kind, .account, .address, .errorCode, .outcome] {
            result.add(field, fields[field])
        }
        result.add(.account, viewerAccount)
        let visibleARNs = resources.map(\.arn)
        for arn in visibleARNs { result.add(.resource, arn) }
        for name in fields.values(.secret)
        where visibleARNs.contains(where: {
            $0.hasSuffix(":secret:\(name)") || $0.dropLast(7).hasSuffix(":secret:\(name)")
        }) {
            result.add(.secret, name)
        }
        return result
    }
}
