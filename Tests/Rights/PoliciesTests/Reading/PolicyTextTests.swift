import Testing

@testable import Policies

/// Tests operations on a policy's stored text (iam.md section 1).
struct PolicyTextTests {
    private static let ids = [
        "arn:aws:iam::123456789012:user/ann": "AIDAANN", "arn:aws:iam::123456789012:role/a\"b\\c": "AROAODD", "é": "x",
    ]

    @Test(arguments: [
        (
            #"{"Statement":{"Principal":{"AWS":"arn:aws:iam::123456789012:user/ann"}}}"#,
            #"{"Statement":{"Principal":{"AWS":"AIDAANN"}}}"#
        ),
        // Only `AWS` principals that have a replacement are changed; all whitespace is kept.
        (
            #" { "Id":"arn:aws:iam::123456789012:user/ann", "Statement" : [ {"Sid":"é","Principal": { "Service":"é", "AWS" : [ "*" ,"arn:aws:iam::123456789012:user/ann","é"] }},"#
                + "\n"
                + #"{"NotPrincipal":{"AWS":"arn:aws:iam::123456789012:role\/a\"b\\c"},"Condition":{"StringEquals":{"AWS":"é","Principal":["é"]}}}]} "#,
            #" { "Id":"arn:aws:iam::123456789012:user/ann", "Statement" : [ {"Sid":"é","Principal": { "Service":"é", "AWS" : [ "*" ,"AIDAANN","x"] }},"#
                + "\n"
                + #"{"NotPrincipal":{"AWS":"AROAODD"},"Condition":{"StringEquals":{"AWS":"é","Principal":["é"]}}}]} "#
        ),
        // Escaped names and values are recognized too.
        (
            #"{"St\u0061tement":{"\u0050rincipal":{"A\u0057S":"\u00e9"}}}"#,
            #"{"St\u0061tement":{"\u0050rincipal":{"A\u0057S":"x"}}}"#
        ),
        (#"{"Statement":{"Principal":"*"}}"#, #"{"Statement":{"Principal":"*"}}"#),
        (#"{"Principal":{"AWS":"é"}}"#, #"{"Principal":{"AWS":"é"}}"#),
        (#"{"Statement":{"Principal":{"AWS":"é"}}"#, #"{"Statement":{"Principal":{"AWS":"é"}}"#), ("é", "é"), ("", ""),
    ])
    func `principals are replaced, and nothing else changes`(document: String, expected: String) {
        let result = PolicyText.replacingPrincipals(in: document) { Self.ids[$0] }
        #expect(Array(result.utf8) == Array(expected.utf8))
    }

    @Test func `reversing the replacement restores the document`() {
        let document =
            #"{"Statement":[{"Principal":{"AWS":["arn:aws:iam::123456789012:role/a\"b\\c","arn:aws:iam::123456789012:user/ann"]}}]}"#
        let names = Dictionary(uniqueKeysWithValues: Self.ids.map { ($1, $0) })
        let stored = PolicyText.replacingPrincipals(in: document) { Self.ids[$0] }
        #expect(stored == #"{"Statement":[{"Principal":{"AWS":["AROAODD","AIDAANN"]}}]}"#)
        let shown = PolicyText.replacingPrincipals(in: stored) { names[$0] }
        #expect(shown == document)
        let odd = PolicyText.replacingPrincipals(in: stored) { _ in "\u{1}\u{1F}" }
        #expect(odd == #"{"Statement":[{"Principal":{"AWS":["\u0001\u001f","\u0001\u001f"]}}]}"#)
    }

    @Test func `the replacement closure can throw`() {
        struct Unknown: Error, Equatable { let name: String }
        #expect(throws: Unknown(name: "a")) {
            try PolicyText.replacingPrincipals(in: #"{"Statement":{"Principal":{"AWS":["a","b"]}}}"#) {
                name throws(Unknown) in
                throw Unknown(name: name)
            }
        }
    }

    @Test func `quotas exclude whitespace`() {
        #expect(PolicyText.quotaCharacterCount(of: " {\t\"a b\":\r\n\"é\"} ") == 10)
    }
}
