package import KMS
package import State

/// The KMS key that a restored value gets, if its secret or parameter has got another key since.
package enum KeyChoice: String, CaseIterable, Sendable {
    case present, earlier

    /// The operator has not chosen. Either key may admit a reader whom the other refuses.
    package struct Missing: Error, CustomStringConvertible {
        package let description: String

        /// Nil stands for the default key.
        package init(earlier: KeyID?, present: KeyID?, in scope: ARNScope) {
            let names = [earlier, present].map { $0?.arn(in: scope) ?? "the default key" }
            description =
                "its KMS key changed from \(names[0]) to \(names[1]); choose with --kms-key earlier or --kms-key present"
        }
    }
}
