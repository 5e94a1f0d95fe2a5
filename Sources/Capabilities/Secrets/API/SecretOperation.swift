package import API

/// An operation whose input names one secret.
package protocol SecretIDOperation: Operation where Input: SecretInput {
    associatedtype Input
}

/// An operation on one existing secret, against which the ``Authorizer`` checks the call.
package protocol SecretOperation: SecretIDOperation {
    associatedtype Input
    associatedtype Output

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output>
}

/// An input with a `SecretId`.
package protocol SecretInput: InputStructure {
    var secretID: String { get }
}

extension SecretIDOperation {
    package static func itemID(of input: Input) -> String? { input.secretID }

    package static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        .secret(try call.target(input.secretID), id: input.secretID)
    }
}

extension SecretOperation {
    package static var cost: CostClass { .light }

    package static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try run(input, on: call.secret, call)
    }
}
