import Access
import Keyring
import State

@testable import SignIn

extension LogGenerator {
    func generateSignIn() throws {
        let propose = proposer(of: SignInCommand.self)
        let settings = SignInSettings(
            issuer: "https://login.example", clientId: "conclave", publicUrl: "https://conclave.example")
        let secret = keyring.wrapCredential(plaintext(), accessKeyID: StoredSignInSettings.secretID, account: "")
        try propose(10, .configure(nil))
        try propose(80, .configure(StoredSignInSettings(settings: settings, wrappedSecret: chance(80) ? secret : nil)))

        let name = commonName()
        let person = Person(
            attemptID: bytes(Person.attemptIDByteCount), verifiedAt: now, issuer: settings.issuer,
            audience: settings.clientId, subject: name, name: name, hasSecondFactor: chance(50), listedRoles: nil,
            claims: ["email": .single("\(name)@example.org"), "groups": .list(["team"]), "upn": .single(commonName())])
        let role = SignInRole(account: account, id: "AROA", name: "staff", arn: "arn:aws:iam::\(account):role/staff")
        let session = SignInSession(
            person: person, role: role, client: "console", address: nil, keyNumber: 1, binding: nil, startedAt: now,
            endsAt: now.adding(milliseconds: 600_000))
        try propose(90, .createPendingSession(session))
        try propose(70, .redeemCode(session.id, role: role.id, binding: uniqueName()))
        try propose(50, .endSession(session.id))
        try propose(50, .endPerson(commonName()))
        try propose(50, .endInAccount(Person.subjectDigest(ofSubject: commonName())))
        try propose(50, .revokeConsoleSession([4] + bytes(32), until: now.adding(days: 1)))
        try propose(70, .removeExpiredRows(rowKeys(of: store.tables[.signIn])))
    }
}
