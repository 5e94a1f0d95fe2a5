internal import AuditRecords
internal import AuditTrail
internal import JSON

extension CloudTrailEvent {
    /// The events that AWS would send to EventBridge for this record, as JSON (lambda-cloudtrail-ssm-api.md section 9).
    package var eventBridgeEvents: [String] {
        if fields[.service] == "ssm", kind != .read { return parameterEvents }
        guard fields.has(.secret), kind != .read, let secret = resources.first else { return [] }
        func event(_ type: String, _ number: Int, about arns: [String], detail: (inout JSONWriter) -> Void) -> String {
            eventBridgeEvent(type, number, from: "aws.secretsmanager", in: secret.account, about: arns, detail: detail)
        }
        if kind == .act { return [event("AWS Service Event via CloudTrail", 0, about: []) { write(to: &$0) }] }
        return fields.values(.label).filter { $0 != "AWSPENDING" && $0 != "AWSPREVIOUS" }.enumerated().map {
            number, label in
            event("Secret Label Updated", number, about: [secret.arn]) {
                $0.member("name", ifPresent: fields[.secret])
                $0.member("labelUpdated", label)
                $0.member("versionId", ifPresent: fields[.versionWritten])
            }
        }
    }

    /// - Parameter number: Gives each event of the same record a distinct ID.
    func eventBridgeEvent(
        _ type: String, _ number: Int, from source: String, in account: String, about arns: [String],
        detail: (inout JSONWriter) -> Void
    ) -> String {
        JSONWriter.text { json in
            json.member("version", "0")
            json.member(
                "id", AuditID(high: entry.head.link.high, low: entry.head.link.low &+ UInt64(number + 1)).description)
            json.member("detail-type", type)
            json.member("source", source)
            json.member("account", account)
            json.member("time", time)
            json.member("region", region)
            json.array("resources", arns) { $0.string($1) }
            json.object("detail", detail)
        }
    }
}
