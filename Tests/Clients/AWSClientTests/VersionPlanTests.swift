import Testing

@testable import AWSClient

struct VersionPlanTests {
    /// Returns each version's labels after the plan has run. A label is on only one version at a time.
    private func outcome(_ plan: VersionPlan) -> [Set<String>] {
        var labels = plan.writes.map { _ in Set<String>() }
        for write in plan.writes {
            for index in labels.indices { labels[index].subtract(write.labels) }
            labels[write.index] = Set(write.labels)
        }
        if let borrower = plan.removePreviousFrom { labels[borrower].remove("AWSPREVIOUS") }
        if let lender = plan.restorePreviousTo { labels[lender].insert("AWSPREVIOUS") }
        return labels
    }

    @Test func theCurrentVersionIsWrittenFirstAndTheOthersInTheirOrder() {
        #expect(
            VersionPlan([[], [], ["AWSPREVIOUS"], ["AWSCURRENT"], ["NEXT"]]).writes.map(\.index) == [3, 0, 1, 2, 4])
    }

    @Test(arguments: [
        [[], [], ["AWSPREVIOUS"], ["AWSCURRENT"]], [[], ["AWSCURRENT"]], [], [[], ["AWSCURRENT", "AWSPREVIOUS"]],
        [["AWSPREVIOUS", "LAST"], ["AWSCURRENT", "GREEN", "LIVE"], ["AWSPENDING"], []],
    ])
    func everyVersionEndsUpWithItsOwnLabels(labels: [[String]]) {
        #expect(outcome(VersionPlan(labels)) == labels.map { Set($0) })
    }
}
