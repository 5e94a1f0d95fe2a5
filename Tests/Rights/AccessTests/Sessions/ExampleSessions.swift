@testable import Access
@testable import Crypto
@testable import Encodings

/// Example sessions of every kind, and a token issuer for them.
enum ExampleSessions {
    /// ``Example/now`` in seconds.
    static let issuedAt: Int64 = 1_440_938_160
    static let expiresAt = issuedAt + 3_600
    static let user = Principal.User(id: "AIDAEXAMPLEEXAMPLE222", name: "bob", path: "/staff/")

    static func masterKey(_ number: UInt32 = 7) -> SessionTokens.MasterKey {
        SessionTokens.MasterKey(
            number: number, bytes: SecretBytes(count: 32) { for i in $0.indices { $0[i] = UInt8(i) ^ UInt8(number) } })
    }

    static func tokens(
        _ number: UInt32 = 7, earlier: [UInt32] = [], cluster: String = "0123456789abcdef0123456789abcdef",
        region: String = "us-east-1"
    ) -> SessionTokens {
        SessionTokens(masterKey: masterKey(number), otherKeys: earlier.map(masterKey), cluster: cluster, region: region)
    }

    static let accessKeyID = "ASIAEXAMPLEEXAMPLE22"

    static func session(_ source: Session.Source, name: String = "") -> Session {
        Session(source, name: name, issuedAt: issuedAt, expiresAt: expiresAt)
    }

    /// A role session with every optional field set.
    static let full: Session = {
        var session = ExampleSessions.session(.role(id: "AROAEXAMPLEEXAMPLE222", name: "App"), name: "deploy@example")
        session.policy = #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}"#
        session.managedPolicyARNs = ["arn:aws:iam::123456789012:policy/a", "arn:aws:iam::123456789012:policy/b"]
        session.tags = [SessionTag(key: "Team", value: "Blaue Gruppe"), SessionTag(key: "empty", value: "")]
        session.transitiveTagKeys = ["Team"]
        session.sourceIdentity = "alice"
        session.isChained = true
        session.webIdentity = .init(
            provider: "arn:aws:iam::123456789012:oidc-provider/oidc.example.com/id/ABC",
            subject: "system:serviceaccount:ns:app",
            audience: "sts.amazonaws.com")
        return session
    }()

    /// Like ``full``, but opened with an access key.
    static let withAccessKey: Session = {
        var session = full
        session.longTermKey = .init(id: "AKIAEXAMPLEEXAMPLE22", account: "210987654321")
        return session
    }()

    static let all: [Session] = [
        full, withAccessKey, session(.role(id: "AROAEXAMPLEEXAMPLE222", name: "App"), name: "s"), session(.root),
        session(.user(user)),
        session(.federatedUser(of: user), name: "eve"), session(.federatedUser(of: nil), name: "eve"),
    ]
}

extension Base64URL {
    static func decode(_ text: String) -> [UInt8]? { decode(text.utf8Array.span.bytes) }
}
