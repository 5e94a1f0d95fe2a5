import SeededRandom
import Testing

@testable import Policies

/// Every document and request must yield a result, because a trap would crash the node.
struct HostileDocumentTests {
    private static let condition =
        #"{"StringLike":{"aws:a":["*a${aws:username}b*${aws:PrincipalTag/a}","é?"]},"ArnLike":{"aws:a":"arn:aws:*:${aws:username}::*:x"},"#
        + #""IpAddress":{"aws:a":["10.0.0.0/8","::1/64"]},"DateLessThan":{"aws:a":"2026-12-23T01:40:00.5+01:00"},"#
        + #""NumericEquals":{"aws:a":[1e3,"-2.5"]},"ForAllValues:StringEqualsIgnoreCase":{"aws:a":"ß"},"BinaryEquals":{"aws:a":"QQ=="},"#
        + #""Null":{"aws:a":false}}"#

    private static let documents = [
        Example.document(
            Example.statement(
                principal:
                    #"{"AWS":["123456789012","arn:aws:iam::123456789012:role/a/b","AIDAX","*"],"Service":"a.b","Federated":"c"}"#,
                action: #"["secretsmanager:Get*","*"]"#,
                resource: #"["arn:aws:secretsmanager:*:*:secret:${aws:PrincipalTag/a}-${aws:username, 'x'}/*?","*"]"#,
                condition: condition)),
        #"{"Statement":[{"Sid":"A","Effect":"Deny","NotPrincipal":{"AWS":"arn:aws:sts::123456789012:assumed-role/r/s"},"#
            + #""NotAction":"s3:?","NotResource":"arn:aws:s3"}]}"#,
    ]

    private static let texts = [
        "", "*", "arn:", "arn:::::", "arn:aws:s3:::x", "é", "aé?*", "10.0.0.1", "::", "1e999", "-", "2026-12-23T",
        "\u{0}", "𝄞ß",
    ]

    /// Returns the document with up to three random edits: characters are swapped, deleted, or replaced by or
    /// interleaved with syntax characters.
    private static func mutated(_ document: String, _ generator: inout SplitMix) -> String {
        var characters = Array(document)
        for _ in 0..<Int.random(in: 0...3, using: &generator) {
            let position = Int.random(in: characters.indices, using: &generator)
            switch Int.random(in: 0..<4, using: &generator) {
            case 0: characters[position] = "*?${}:/.,-+eZ0é'\"".randomElement(using: &generator) ?? "*"
            case 1: characters.remove(at: position)
            case 2: characters.insert("*?${}:/.,-+eZ0é'\"".randomElement(using: &generator) ?? "*", at: position)
            default: characters.swapAt(position, Int.random(in: characters.indices, using: &generator))
            }
        }
        return String(characters)
    }

    @Test(arguments: sampled(1...4))
    func `mutated documents and odd requests never trap`(seed: UInt64) throws {
        var generator = SplitMix(seed: seed)
        var readCount = 0
        for _ in 0..<150 {
            let document = Self.mutated(Self.documents.randomElement(using: &generator) ?? "", &generator)
            for use in [PolicyUse.identity, .resource, .trust] {
                _ = try? Policy(document, for: use) // most are refused
                // Some documents cannot be parsed at all.
                guard let policy = try? Policy(stored: document, for: use) else { continue }
                readCount += 1
                _ = policy.isPublic
                let value = Self.texts.randomElement(using: &generator) ?? ""
                let policies = CallerPolicies(identity: PolicySet([policy]))
                for caller in [
                    Example.session, .identity(arn: value, id: value), .roleSession(arn: value, roleID: nil),
                ] {
                    let request = AccessRequest(
                        caller: caller, action: Action(value), resource: ResourceName(arn: value) ?? Example.secret)
                    let explanation = policies.explain(request, resourcePolicy: policy) { key in
                        key == .other("aws:a") ? .text(value) : .text("a*")
                    }
                    #expect(explanation.statements.count == 2 * policy.statements.count)
                }
            }
        }
        #expect(readCount > 100, "many documents are still readable")
    }
}
