import State
import Testing

@testable import Replicas

struct DifferenceTests {
    /// A secret with these labels, by the numbers of its versions.
    private func secret(_ labels: [Int64: String]) -> RowSummary {
        var summary = RowSummary(type: "secret", name: "db")
        summary.liveVersions = labels.keys.sorted().map {
            RowSummary.Version(id: "\($0)", createdAt: Timestamp(millisecondsSince1970: $0))
        }
        summary.set("labels", to: labels.map { "\($0) \($1)" })
        return summary
    }

    @Test func `reverting the end of a rotation is a loss, although the kept side has an older version too`() throws {
        let rotating = secret([1: "AWSPREVIOUS", 2: "AWSCURRENT", 3: "AWSPENDING"])
        let rotated = secret([2: "AWSPREVIOUS", 3: "AWSCURRENT"])
        let difference = try #require(Difference(kept: rotating, discarded: rotated))
        #expect(difference.attributes == ["labels"] && difference.isLoss)
    }

    @Test func `the labels that a later version has moved are no loss`() throws {
        let ahead = secret([1: "AWSPREVIOUS", 2: "AWSCURRENT"])
        let difference = try #require(Difference(kept: ahead, discarded: secret([1: "AWSCURRENT"])))
        #expect(difference.attributes == nil && !difference.isLoss)
    }
}
