import Testing

@testable import Identities

/// Inline policies of users, groups and roles follow the same rules.
struct InlinePolicyTests {
    typealias Holder = (holder: PolicyHolder, word: String, sizeMax: Int)

    static let holders: [Holder] = [
        (.user("x"), "user", 2_048), (.group("x"), "group", 5_120), (.role("x"), "role", 10_240),
    ]

    private static func makeFixture() throws -> AccountFixture {
        var fixture = AccountFixture()
        try fixture.user("x")
        try fixture.group("x")
        try fixture.role("x")
        return fixture
    }

    @Test(arguments: holders) func inlinePolicyLifecycle(_ row: Holder) throws {
        var fixture = try Self.makeFixture()
        // Whitespace and escapes are returned exactly as given.
        let document = Example.allowRead.replacing(",", with: " ,\n\t").replacing(
            "secretsmanager", with: #"secrets\u006danager"#)
        try fixture.iam.putInlinePolicy("b", Example.allowAll, on: row.holder)
        try fixture.iam.putInlinePolicy("a", Example.allowAll, on: row.holder)
        try fixture.iam.putInlinePolicy("b", document, on: row.holder)
        #expect(try fixture.iam.inlinePolicy("b", on: row.holder) == ("x", "b", document))
        #expect(try paginate(by: 1) { try fixture.iam.inlinePolicyNames(on: row.holder, $0) }.all == ["a", "b"])

        try fixture.iam.deleteInlinePolicy("b", on: row.holder)
        let missing = IdentityFailure.noSuch("The \(row.word) policy with name b cannot be found.")
        #expect(throws: missing) { try fixture.iam.deleteInlinePolicy("b", on: row.holder) }
        #expect(throws: missing) { try fixture.iam.inlinePolicy("b", on: row.holder) }
    }

    @Test("inline policies share one quota, which excludes whitespace", arguments: holders) func sizeQuota(
        _ row: Holder
    ) throws {
        var fixture = try Self.makeFixture()
        let half = Example.document(ofCharacters: row.sizeMax / 2)
        try fixture.iam.putInlinePolicy("a", half, on: row.holder)
        try fixture.iam.putInlinePolicy(
            "b", half.replacing("\"Effect\"", with: String(repeating: " ", count: 5_000) + "\"Effect\""), on: row.holder
        )
        let exceeded = IdentityFailure.limit("Maximum policy size of \(row.sizeMax) bytes exceeded for \(row.word) x")
        #expect(throws: exceeded) { try fixture.iam.putInlinePolicy("c", Example.allowAll, on: row.holder) }
        #expect(throws: exceeded) {
            try fixture.iam.putInlinePolicy("b", half.replacing("aaaa", with: "aaaaa"), on: row.holder)
        }
        try fixture.iam.putInlinePolicy("b", Example.allowAll, on: row.holder)
    }

    @Test("whitespace still counts toward the row size limit") func whitespaceIsLimited() throws {
        var fixture = try Self.makeFixture()
        let document = Example.allowAll + String(repeating: " ", count: 130_000)
        try fixture.iam.putInlinePolicy("a", document, on: .user("x"))
        try fixture.iam.putInlinePolicy("b", document, on: .user("x"))
        #expect(throws: IdentityFailure.documentsTooLong) {
            try fixture.iam.putInlinePolicy("c", document, on: .user("x"))
        }
    }

    @Test("documents are checked when they are stored") func malformedDocuments() throws {
        var fixture = try Self.makeFixture()
        for (document, message) in [
            ("{", "Syntax errors in policy. Line 1, column 2: the text ends too early."),
            (#"{"Version":"2012-10-17"}"#, "Syntax errors in policy."),
            (Example.trustService, "Policy document should not specify a principal."),
            (
                Example.allowAll.replacing("2012-10-17", with: "2008-10-17"),
                "Policy document must be version 2012-10-17 or greater."
            ),
        ] {
            #expect(throws: IdentityFailure.malformed(message)) {
                try fixture.iam.putInlinePolicy("a", document, on: .user("x"))
            }
            #expect(throws: IdentityFailure.malformed(message)) { try fixture.policy("p", document) }
        }
        #expect(throws: IdentityFailure.noSuch("The role with name y cannot be found.")) {
            try fixture.iam.putInlinePolicy("a", Example.allowAll, on: .role("y"))
        }
    }
}
