package import State

/// The failure of an operator's request, as one sentence that says what to do.
package struct OperatorError: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }

    package static func noAccount(_ account: AccountID) -> OperatorError {
        OperatorError("there is no account \(account); 'conclave operator account list' shows those that there are")
    }
}
