package import AuditRecords
internal import Operator

/// Lets the command line send an ``AccessQuery`` as an admin request. The response body is an ``AccessAnswer``.
extension AccessQuery: AdminRequestEnum {
    package static var jsonWrapperKey: String? { "explainAccess" }
    package var timeoutSeconds: Int { 60 }
    package var auditFields: AuditFields? {
        AuditFields(
            .read, operation: ExplainAccess.name, ["principal": principal, "action": action, "resource": resource])
    }
}
