internal import Keyring
internal import Node
internal import Operator
internal import State

extension SealTask {
    /// Reports seals that failed their last test, and a seal key that is stored in the data directory.
    func findings() -> [Finding] {
        let node = "node \(member.node.id)"
        let seals = store.keyring.seals
        let results = lastTestResults
        let failedResults = results.filter { $0.problem != nil }
        let areAllSealsFailing = failedResults.count == seals.count
        var findings = failedResults.map { result in
            Finding(
                SealsFindingCode.sealFailing, severity: areAllSealsFailing ? .critical : .warning,
                subject: "seal \(result.name) of \(node)",
                text: "The seal would not open the node now: \(result.problem ?? ""). "
                    + (areAllSealsFailing
                        ? "No other seal would: do not restart the node." : "A restart depends on the other seals.")
                    + " Fix the cause, then test the seal.",
                advice: "conclave operator seal check --data-dir ITS_DIRECTORY")
        }
        if let seal = seals.first(where: { isInDataDirectory($0.label) }) {
            findings.append(
                Finding(
                    SealsFindingCode.sealKeyWithData, subject: node,
                    text:
                        "The key of the seal '\(seal.label.name)' is in the data directory. Anyone who copies that directory can read every secret, "
                        + "and losing the disk also loses the key of the snapshots. Choose a FILE on another volume.",
                    advice: "conclave operator seal add file FILE --name outside --data-dir ITS_DIRECTORY"
                        + " && conclave operator seal remove \(seal.label.name) --data-dir ITS_DIRECTORY"))
        }
        return findings
    }

    private func isInDataDirectory(_ label: SealLabel) -> Bool {
        guard case .file(let path) = label.source else { return false }
        return (path ?? keyProvider.keyFile).split(separator: "/").starts(with: directory.path.split(separator: "/"))
    }
}
