internal import API
internal import Access
internal import AuditRecords

/// GetCallerIdentity: returns the identity that signed the call. Terraform and `aws configure` call it first.
enum GetCallerIdentity: Operation {
    static let name = "GetCallerIdentity"
    static let cost = CostClass.light
    static let canBePresigned = true

    struct Input: InputStructure {
        init(reading members: inout Members) {}
    }

    struct Output: XMLOutput {
        let caller: Principal

        func write(to xml: inout XMLWriter) {
            xml.element("Arn", caller.arn)
            xml.element("UserId", caller.userID)
            xml.element("Account", caller.account)
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }
    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { true }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        .now(Output(caller: call.principal))
    }
}
