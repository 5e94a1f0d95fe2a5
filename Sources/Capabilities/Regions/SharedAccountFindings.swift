internal import Operator
internal import Replicas
internal import State

extension SharedAccountQueries {
    /// Reports shared accounts that get no more changes.
    func findings() throws -> [Finding] {
        guard let home = try home() else { return [] }
        var findings = try oversized().map {
            Finding(
                ReplicasFindingCode.regionAccountTooLarge, subject: "account \($0)",
                text: "A change of the account from region \(home.region) was too large, so its users, roles and "
                    + "policies here are out of date. Delete some of them there, and then run the command here.",
                advice: "conclave region accounts replace \($0) --data-dir DIRECTORY")
        }
        if let reportedHome = try reportedHome() {
            let (nextStep, advice) = fix(for: home, reportedHome: reportedHome)
            findings.append(
                Finding(
                    ReplicasFindingCode.regionAccountsWithoutHome, subject: "region \(home.region)",
                    text: "The accounts follow region \(home.region), which itself follows \(reportedHome.region). "
                        + "They get no more changes. \(nextStep)",
                    advice: advice, gracePeriod: .seconds(10)))
        }
        return findings
    }

    /// Both sides advise promoting the region that knows of the later takeover. It has the newer accounts unless it was
    /// restored too, which the promotion's plan finds out.
    private func fix(for home: AccountsHome, reportedHome: AccountsHome) -> (nextStep: String, advice: String) {
        if home.outranks(reportedHome) {
            (
                "Make this region their home, since it knows of the later takeover.",
                "conclave region promote --from \(home.region) --data-dir DIRECTORY"
            )
        } else if reportedHome.region == store.scope.region {
            (
                "Run the command on a node of \(home.region), which knows of the later takeover.",
                "conclave region promote --from \(store.scope.region) --data-dir ITS_DIRECTORY"
            )
        } else {
            (
                "See that \(reportedHome.region) is paired with this region, and shares the accounts with it.",
                "conclave region list --data-dir DIRECTORY"
            )
        }
    }
}
