package import Operator
package import Providers

extension AdminClient {
    /// Enables sign-in or replaces its settings, as `conclave sign-in enable` does.
    package func enableSignIn(
        _ settings: SignInSettings, clientSecret: String?, _ connection: ProviderConnectionSettings
    )
        throws
    {
        try sendIgnoringAnswer(
            EnableSignInRequest(settings: settings, clientSecret: clientSecret, connection: connection, isForced: false)
        )
    }
}
