import AWSClient
import Crypto
import Testing

@testable import Import

/// Builds a history with one version per letter.
private func history(_ letters: String, from first: Int = 1, labels: [Int: [String]] = [:])
    -> [ImportedParameterVersion]
{
    zip(first..., letters).map { number, letter in
        let value = FetchedSecretValue(isText: true, bytes: SecretBytes(utf8: String(letter)))
        return ImportedParameterVersion(number: number, type: "String", value: value, labels: labels[number] ?? [])
    }
}

extension ParameterPlan {
    /// The planned writes as version number and value, such as "3c 4d".
    fileprivate var written: String {
        writes.map { "\($0.number)" + $0.value.bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }.joined(
            separator: " ")
    }
}

@Suite("The plan for importing a parameter")
struct ParameterPlanTests {
    @Test(
        "the import continues where the cluster's history ends",
        arguments: [("", "1a 2b 3a"), ("a", "2b 3a"), ("aba", "")])
    func continues(known: String, written: String) {
        let plan = ParameterPlan(source: history("aba", labels: [3: ["live"]]), existingVersions: history(known))
        #expect(plan.written == written && plan.labels == [3: ["live"]] && plan.conflicts.isEmpty)
    }

    @Test("copies of the oldest version fill the numbers that the source has dropped")
    func dropped() {
        let source = history("cd", from: 3, labels: [3: ["old"]])
        let plan = ParameterPlan(source: source, existingVersions: [])
        #expect(plan.written == "1c 2c 3c 4d" && plan.labels == [3: ["old"]] && plan.versionOffset == 0)
        #expect(ParameterPlan(source: source, existingVersions: history("c")).written == "2c 3c 4d")
        #expect(ParameterPlan(source: source, existingVersions: history("abc")).written == "4d")
    }

    @Test("very high version numbers are renumbered instead of padded")
    func renumbered() {
        let plan = ParameterPlan(source: history("ab", from: 5_000, labels: [5_001: ["live"]]), existingVersions: [])
        #expect(plan.written == "1a 2b" && plan.labels == [2: ["live"]] && plan.versionOffset == 4_999)
    }

    @Test("a diverged history gets only missing labelled values, then the newest value")
    func diverged() {
        let source = history("abc", labels: [1: ["first"], 2: ["second"]])
        let plan = ParameterPlan(source: source, existingVersions: history("bx"))
        #expect(
            plan.written == "3a 4c" && plan.labels == [3: ["first"], 1: ["second"]]
                && plan.conflicts == ["newest version", "label first"])
        #expect(
            ParameterPlan(source: source, existingVersions: history("bxac", labels: [3: ["first"], 1: ["second"]]))
                .isEmpty)
        #expect(ParameterPlan(source: source, existingVersions: history("bc")).written == "3a 4c")
    }

    @Test("a label on another value is a conflict")
    func movedLabel() {
        let plan = ParameterPlan(
            source: history("ab", labels: [2: ["live"]]), existingVersions: history("ab", labels: [1: ["live"]]))
        #expect(plan.writes.isEmpty && plan.labels == [2: ["live"]] && plan.conflicts == ["label live"])
    }
}
