internal import API
internal import Identities
internal import State

/// GetAccessKeyInfo: returns the account of an access key. Most key IDs encode the account, so this also works for
/// deleted keys.
enum GetAccessKeyInfo: Operation {
    static let name = "GetAccessKeyInfo"
    static let cost = CostClass.light

    struct Input: InputStructure {
        let id: String

        init(reading members: inout Members) { id = members.required("AccessKeyId", SessionShapes.accessKeyID) }
    }

    struct Output: XMLOutput {
        let account: String

        func write(to xml: inout XMLWriter) { xml.element("Account", account) }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        if let account = AccessKeyID.account(of: input.id) { return .now(Output(account: account)) }
        // A root key may have an operator-supplied ID, which does not encode the account.
        let keyAccount: String?
        do { keyAccount = try call.services.state.store.accessKey(input.id)?.account.description } catch {
            throw .internalFailure
        }
        guard let keyAccount else { throw APIError(.validation, "The access key \(input.id) belongs to no account.") }
        return .now(Output(account: keyAccount))
    }
}
