import Glibc

/// How long a server may take to let a user in, and for each statement.
let patienceSeconds = 10

/// One user, logged in. What differs between the engines.
protocol Session {
    /// With `authorities`, a file of certificates, over TLS to a server that one of them vouches for by that name; else without TLS.
    init(_ login: Login, authorities: String?) throws(Failure)

    var isEncrypted: Bool { get }

    /// Fails unless it was this user's password that opened the session.
    func confirmLogin() throws(Failure)

    func setOwnPassword(_ password: String) throws(Failure)

    /// Fails where `setOwnPassword` would. Changes nothing.
    func rehearseOwnPassword() throws(Failure)

    /// As an administrator: sees to it that `other` exists, with its password and the rights of `model`'s user. Completes what an earlier call left
    /// half done; `hasPassword` says that the password works already, which a server that forbids reuse would not take again.
    func prepare(_ other: Login, like model: Self, hasPassword: Bool) throws(Failure)

    /// Fails where `prepare` would. Changes nothing.
    func rehearsePreparing(_ other: String, like model: Self) throws(Failure)
}

extension Session {
    /// Logs in with the encryption that the secret asks for. `who` is what errors call the login.
    static func open(_ login: Login, as who: String) throws(Failure) -> Self {
        let authorities = getenv("SSL_CERT_FILE").map { String(cString: $0) } ?? "/etc/ssl/certs/ca-certificates.crt"
        do throws(Failure) {
            do throws(Failure) {
                return try Self(login, authorities: login.encryption == .plain ? nil : authorities)
            } catch  where error.stage == .connection && login.encryption == .verifiedOrPlain {
                return try Self(login, authorities: nil)
            }
        } catch {
            let isAboutTLS = error.stage == .connection && (error.reason.contains("SSL") || error.reason.contains("certificate"))
            let advice = ". The certificate must name the host, and its authority be in the runner's --trust-file; \"ssl\": false does without TLS"
            throw Failure(error.stage, "\(who) at \(login.server): \(error.reason)\(isAboutTLS ? advice : "")")
        }
    }
}
