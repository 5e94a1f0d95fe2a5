internal import CommandLine
internal import Glibc
internal import Keyring
internal import Node
internal import Operator
internal import State
internal import Synchronization

extension SealTask {
    /// Reports seals that failed their last test, and a seal key that is stored with the data.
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
        } else if let (name, path) = keyFilesOnDataDisk.withLock({ files in
            seals.compactMap { seal in files[seal].map { (seal.label.name, $0) } }.first
        }) {
            findings.append(
                Finding(
                    SealsFindingCode.sealKeyOnDataDisk, subject: node,
                    text: "The key of the seal '\(name)', '\(path)', is on the same disk as the data, so a copy of "
                        + "that disk opens every secret. A TPM or KMS seal replaces it.",
                    advice: "Add a seal with 'conclave operator seal add tpm' or 'conclave operator seal add kms', "
                        + "keep shares for restores, and remove the seal '\(name)'. The steps are in the manual's "
                        + "run/seals.md, under 'Replace the key file'."))
        }
        return findings
    }

    /// Returns the seal's key file if it shares a file system with the data. Blocks on that file.
    func keyFileOnDataDisk(of seal: Seal) -> String? {
        guard let dataDevice = Self.device(of: directory.stateDirectory) else { return nil }
        return storedKeyFile(of: seal).flatMap { Self.device(of: $0) == dataDevice ? $0 : nil }
    }

    /// Returns where a file seal's key rests. A credential of systemd is only a copy in memory.
    private func storedKeyFile(of seal: Seal) -> String? {
        guard case .file(let ownPath) = seal.label.source else { return nil }
        let path = ownPath ?? keyProvider.keyFile
        guard let credentials = EnvironmentVariables.text("CREDENTIALS_DIRECTORY"), path == "\(credentials)/seal.key"
        else { return path }
        // The unit may name another source. A file that the service cannot read is taken to be the source.
        let packagedKey = try? SealKey(keyFile: PackagedNode.defaultSealKeyFile)
        return packagedKey.map { $0.recipient == seal.recipient } == false ? nil : PackagedNode.defaultSealKeyFile
    }

    private static func device(of path: String) -> dev_t? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_dev : nil
    }

    private func isInDataDirectory(_ label: SealLabel) -> Bool {
        guard case .file(let path) = label.source else { return false }
        return (path ?? keyProvider.keyFile).split(separator: "/").starts(with: directory.path.split(separator: "/"))
    }
}
