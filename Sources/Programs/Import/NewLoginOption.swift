package import AWSClient
internal import ArgumentParser

/// The option of every command that replaces a secret's value.
package struct NewLoginOption: ParsableArguments {
    /// Ends a refusal.
    package static let advice = "you have moved this database, or changed its login by hand, add --new-login"

    @Flag(
        help: "Replace the login of a rotating secret, after you have changed it in the database or moved to another.")
    var newLogin = false

    package init() {}

    package var rule: LoginRule? { newLogin ? nil : .same }
}
