internal import API
internal import Identities
internal import State

extension Call {
    /// Returns why an AWS-managed policy that release 0.8.0 lacks cannot be used yet, or nil if it can. A node of that
    /// release, in this cluster or in a region that shares the accounts, would refuse all calls of the policy's holder.
    func unavailableReason(forAdditionalAWSPolicy name: String) -> String? {
        guard let level = try? store.level(), level >= .v0_9 else {
            return "The policy \(name) can be used once the upgrade to release 0.9.0 is complete."
        }
        guard let regions = try? store.downstreamClusters(below: .v0_9) else {
            return "The paired regions cannot be read. Try again."
        }
        return regions.first.map { region in
            "The policy \(name) can be used once the region \(region), which shares this account, has reported that its upgrade to release 0.9.0 "
                + "is complete."
        }
    }
}
