import Testing

@testable import Backups

@Suite("The steps that restore a newer backup on a packaged node")
struct RestoreStepsTests {
    private static let restore = "conclave operator snapshot restore '/mnt/a.snapshot' --at latest"

    private func steps(keyOption: String, problem: String? = nil) -> String {
        let report = NewerBackupReport(
            series: "a", restoreCommand: "\(Self.restore)\(keyOption) --data-dir NEW_DIRECTORY", problem: problem)
        return report.stopInstruction
            + report.packagedRestoreSteps(in: "/var/lib/conclave", serviceKeyFile: "/etc/conclave/seal.key")
    }

    @Test(arguments: [
        "", " --seal-key-file '/etc/conclave/seal.key'",
        " --seal-key-file '/run/credentials/conclave.service/seal.key'",
    ])
    func leaveOutTheServicesKeyAndDirectory(keyOption: String) {
        #expect(steps(keyOption: keyOption).contains("+ &&\n  sudo \(Self.restore)\n"))
    }

    @Test func keepAnotherKey() {
        let keyOption = " --seal-key-file '/root/old.key'"
        #expect(steps(keyOption: keyOption).contains("+ &&\n  sudo \(Self.restore)\(keyOption)\n"))
    }

    @Test func leaveTheNodeAloneIfTheSeriesCannotBeRead() {
        let text = steps(keyOption: "", problem: "no seal of this node opens its keys")
        #expect(text.contains("--data-dir NEW_DIRECTORY") && !text.contains("systemctl") && !text.contains("mv "))
    }

    /// The credential of the service, which the trial needs, is gone once the service has stopped.
    @Test func stopTheClusterFirstOnlyIfTheSeriesCanBeRead() {
        let keyOption = " --seal-key-file '/run/credentials/conclave.service/seal.key'"
        #expect(steps(keyOption: keyOption).hasPrefix("Stop all nodes"))
        let trial = steps(keyOption: keyOption, problem: "a file is damaged")
        #expect(trial.contains("while the cluster runs:") && trial.contains(keyOption) && !trial.contains("Stop all"))
    }
}
