import Testing

@testable import Audit
@testable import AuditRecords

@Suite("What the console's audit page hides and counts")
struct ConsoleSearchTests {
    private func call(_ name: String, _ kind: AuditKind = .read, agent: String = "Mozilla/5.0") -> AuditFields {
        let parts = name.split(separator: ":").map(String.init)
        var fields = AuditFields(kind, operation: parts[1], of: parts[0])
        fields.add(.userAgent, agent)
        fields.add(.sessionStart, "1")
        return fields
    }

    @Test(
        "recognizes successful console lookups",
        arguments: ["secretsmanager:DescribeSecret", "conclave:ListMissingRights", "iam:GetUser", "kms:GetKeyPolicy"])
    func lookups(_ name: String) {
        #expect(call(name).with(.ok).isConsoleLookup)
        #expect(!call(name, agent: "Boto3/1.40").with(.ok).isConsoleLookup)
        #expect(!call(name).with(.ok).without(.sessionStart).isConsoleLookup)
        #expect(!call(name, .write).with(.ok).isConsoleLookup)
        for outcome in [AuditOutcome.denied, .failed, .unknown] { #expect(!call(name).with(outcome).isConsoleLookup) }
        var decrypting = call(name).with(.ok)
        var partlyDenied = call(name).with(.ok)
        decrypting.add(.versionRead, "1")
        partlyDenied.add(.outcome, AuditOutcome.denied.rawValue)
        #expect(!decrypting.isConsoleLookup && !partlyDenied.isConsoleLookup)
    }

    @Test(
        "calls that return a value or credentials are not lookups",
        arguments: [
            "secretsmanager:GetSecretValue", "secretsmanager:BatchGetSecretValue", "ssm:GetParameter",
            "ssm:GetParameterHistory",
            "ssm:GetParametersByPath", "kms:Decrypt", "lambda:ListFunctions", "sts:GetSessionToken",
            "sts:GetConsoleSession",
        ])
    func values(_ name: String) { #expect(!call(name).with(.ok).isConsoleLookup) }

    @Test("an interval includes its start, and not its end")
    func intervals() {
        var counts = MatchCounts(from: 500, seconds: 60)
        for time: Int64 in [180_500, 60_499, 500] { counts.add(call("iam:GetUser").with(.ok), at: time) }
        counts.add(call("iam:GetUser").with(.denied), at: 60_500)
        #expect(
            counts.intervals == [
                .init(number: 0, matches: 2), .init(number: 1, matches: 1, denied: 1), .init(number: 3, matches: 1),
            ])
    }

    @Test("an extreme start time from a page token does not overflow", arguments: [Int64.min, .min + 1, .max])
    func farStart(_ start: Int64) {
        var counts = MatchCounts(from: start, seconds: 1)
        counts.add(call("iam:GetUser").with(.ok), at: 1_800_000_000_000)
        #expect(counts.intervals.map(\.matches) == [1])
    }
}
