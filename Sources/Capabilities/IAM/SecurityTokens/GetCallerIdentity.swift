internal import API
internal import Access
internal import AuditRecords
internal import Identities
internal import State

/// GetCallerIdentity: returns the identity that signed the call. Terraform and `aws configure` call it first.
enum GetCallerIdentity: Operation {
    static let name = "GetCallerIdentity"
    static let cost = CostClass.light
    static let canBePresigned = true

    struct Input: InputStructure {
        /// An extension, by which `conclave run` tells the cluster's keys from its program's own.
        let accessKeyID: String?

        init(reading members: inout Members) { accessKeyID = members.optional("AccessKeyId", StringShape(1...128)) }
    }

    struct Output: XMLOutput {
        let caller: Principal
        var hasAccessKey: Bool?

        func write(to xml: inout XMLWriter) {
            xml.element("Arn", caller.arn)
            xml.element("UserId", caller.userID)
            xml.element("Account", caller.account)
            if let hasAccessKey { xml.element("HasAccessKey", hasAccessKey) }
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }
    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { true }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        guard let id = input.accessKeyID else { return .now(Output(caller: call.principal)) }
        return try call.whenCurrent().flatMap { call throws(APIError) in
            let account = AccessKeyID.account(of: id).flatMap { AccountID($0) }
            let userKey = try account.flatMap(call.services.identities.currentAccount)?.identities.signingKey(id)
            let rootKey = try call.store.runQuery { try $0.accessKey(id) }
            return .now(Output(caller: call.principal, hasAccessKey: userKey != nil || rootKey != nil))
        }
    }
}
