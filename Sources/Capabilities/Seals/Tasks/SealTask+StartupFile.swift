internal import CommandLine
internal import Keyring
internal import Node
internal import State

extension SealTask {
    /// Fails a verification if none of the unattended seals would open the node. A seal key is never rewritten, since
    /// the operator may have removed it on purpose.
    var sealKeyFile: StartupFile {
        .readOnly(keyProvider.keyFile, hasOwnFinding: true) { [self] in
            // Lets `seal-failing` agree with this verification, which may have repaired the keyring.
            retestSoon()
            let seals = store.keyring.seals.filter(\.label.isUnattended)
            let problems = seals.compactMap { seal in problem(of: seal).map { "seal '\(seal.label.name)': \($0)" } }
            guard !seals.isEmpty, problems.count == seals.count else { return }
            throw CommandFailure(problems.joined(separator: ". "))
        }
    }

    private func problem(of seal: Seal) -> String? {
        guard seal.label.isFileBased else { return lastTestResults.first { $0.name == seal.label.name }?.problem }
        do {
            let path = try keyProvider.keyFile(of: seal.label)
            if try SealKey(keyFile: path).recipient == seal.recipient { return nil }
            return wrongKeyProblem(of: seal)
        } catch { return "\(error)" }
    }
}
