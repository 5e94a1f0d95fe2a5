internal import ArgumentParser
internal import CommandLine
internal import Glibc
internal import Operator

/// `conclave kubernetes report`: a pod's first init container. It reports an empty volume in the ``ReleaseRecord``.
///
/// It is a separate container because the kubelet refreshes a pod's mounts when a container exits. Otherwise the next
/// container would wait a minute for the job's Secrets.
struct ReportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "Report an empty volume, and wait until the pod can found a cluster or join one.",
        discussion: "Example:\n  conclave kubernetes report")

    func run() async throws {
        let plan = try ChartPlan.required()
        // A node that already has data can start without the API server.
        guard PodVolume(try DataDirectory(flag: nil)).isEmpty else { return }
        let kubernetes = KubernetesClient(plan: plan)
        let ordinal = try plan.ownOrdinal()
        InstallWait.exitOnSignal()
        try await InstallWait.retry {
            let record = try await kubernetes.releaseRecord()
            if record.caCertificate != nil || (ordinal == 0 && record.allowsClusterCreation) { return }
            if !record.hasReportedEmptyVolume(ordinal) {
                try await kubernetes.updateRecord(record.reportingEmptyVolume(ordinal))
            }
            throw InstallWait.NotReady(
                "this volume is empty, and no cluster answers yet; the log of the bootstrap job says more")
        }
    }
}

/// `conclave kubernetes prepare`: a pod's second init container.
struct PrepareCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prepare",
        abstract: "Found the cluster if the bootstrap job allows it, or else wait for the files that a join needs.",
        discussion: "Example:\n  conclave kubernetes prepare -- operator init --region us-east-1")

    @Argument(parsing: .postTerminator, help: "The command that makes the first node.")
    var command: [String] = []

    func run() async throws {
        let plan = try ChartPlan.required()
        let volume = PodVolume(try DataDirectory(flag: nil))
        guard volume.isEmpty else {
            // A pod's log ends with the pod, so every later pod prints the report again.
            if let report = volume.restoreReport {
                FileHandles.print("Nothing is restored again. This is the report of the earlier restore:\n" + report)
            }
            return
        }
        let kubernetes = KubernetesClient(plan: plan)
        let ordinal = try plan.ownOrdinal()
        InstallWait.exitOnSignal()
        let createsCluster = try await InstallWait.retry {
            try Self.checkIsMounted("seal-key-file")
            if ordinal == 0, case let record = try await kubernetes.releaseRecord(), record.allowsClusterCreation {
                guard try await kubernetes.updateRecord(record.clearingSteps()) else {
                    throw InstallWait.NotReady("\(kubernetes.recordName) has changed")
                }
                return true
            }
            try Self.checkIsMounted("join-authority-file")
            return false
        }
        guard createsCluster else { return FileHandles.print("A cluster exists, so this pod joins it.\n") }
        if let restoreOutput = try await volume.makeNode(running: command) {
            FileHandles.print(
                restoreOutput
                    + "The chart starts the node, and sets the schedule if its 'backups' values name a store. "
                    + "Run the other commands with 'kubectl exec'.\n")
        }
        FileHandles.print("This pod has the first node of the cluster.\n")
    }

    private static func checkIsMounted(_ setting: String) throws {
        guard let file = EnvironmentVariables.text(EnvironmentVariables.name(of: setting)), access(file, F_OK) != 0
        else { return }
        throw InstallWait.NotReady("'\(file)' is not mounted yet; the log of the bootstrap job says more")
    }
}
