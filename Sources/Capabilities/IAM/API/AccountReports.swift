internal import API
internal import Identities
internal import State

// Account-wide operations (iam-api.md section 9).

struct EmptyIAMRequest: IAMRequest {
    init(reading members: inout IAMMembers) {}
}

struct AliasRequest: IAMRequest {
    let alias: String

    init(reading members: inout IAMMembers) { alias = members.required("AccountAlias", IAMShapes.accountAlias) }
}

enum CreateAccountAlias: IAMChange {
    static let name = "CreateAccountAlias"
    static let readsOtherAccounts = true

    static func targetResource(of request: AliasRequest, _ call: Call) -> Resource { .wholeAccount }

    static func apply(_ request: AliasRequest, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.createAlias(request.alias)
        return NoResult()
    }
}

enum DeleteAccountAlias: IAMChange {
    static let name = "DeleteAccountAlias"

    static func targetResource(of request: AliasRequest, _ call: Call) -> Resource { .wholeAccount }

    static func apply(_ request: AliasRequest, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.deleteAlias(request.alias)
        return NoResult()
    }
}

/// ListAccountAliases: returns a list, although an account has at most one alias.
enum ListAccountAliases: IAMRead {
    static let name = "ListAccountAliases"

    struct Output: XMLOutput {
        let alias: String?

        func write(to xml: inout XMLWriter) {
            xml.list("AccountAliases", alias.map { [$0] } ?? [])
            xml.endOfPage(nil)
        }
    }

    static func targetResource(of request: PageMembers, _ call: Call) -> Resource { .wholeAccount }

    static func answer(_ request: PageMembers, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> Output
    {
        _ = try request.pageRequest()
        return Output(alias: iam.alias)
    }
}

enum GetAccountSummary: IAMRead {
    static let name = "GetAccountSummary"

    struct Output: XMLOutput {
        let summary: [(name: String, value: Int)]

        func write(to xml: inout XMLWriter) {
            xml.element("SummaryMap") { xml in
                for entry in summary {
                    xml.element("entry") {
                        $0.element("key", entry.name)
                        $0.element("value", entry.value)
                    }
                }
            }
        }
    }

    static func targetResource(of request: EmptyIAMRequest, _ call: Call) -> Resource { .wholeAccount }

    static func answer(_ request: EmptyIAMRequest, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> Output
    {
        do {
            let rootKeys = try call.services.state.store.accessKeys().filter { $0.account == call.account }
            // Root keys cannot be deleted, only deactivated, so only active ones count.
            return Output(summary: iam.summary(hasRootKeys: rootKeys.contains(where: \.isActive)))
        } catch {
            throw IdentityFailure(.serviceFailure, nil)
        }
    }
}
