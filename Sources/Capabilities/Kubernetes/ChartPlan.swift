package import CommandLine
internal import FoundationEssentials

/// The configuration that the Helm chart passes to each of its containers, as JSON in the variable
/// `CONCLAVE_KUBERNETES`. See `Deploy/helm/conclave/templates/_plan.tpl`.
package struct ChartPlan: Decodable, Sendable {
    /// A part of the cluster's configuration that lives in the replicated state, and therefore has to be set by running
    /// commands.
    struct Step: Decodable, Sendable {
        /// A placeholder argument that is replaced with the issuer of Kubernetes service account tokens.
        static let issuerArgument = "{issuer}"

        let name: String
        /// The argument lists with which to run `conclave`.
        let commands: [[String]]
        /// Files that the commands read. The step runs again when one changes.
        var files: [String]?
        /// True if the commands disable something that an earlier plan enabled. Anything an operator enabled by hand
        /// stays enabled.
        var reverts: Bool?
        /// The shared seal that the commands add. It replaces each node's `file` seal.
        var seal: String?
    }

    /// The URL of the Kubernetes API server.
    let server: String
    /// A directory with the `token` and `ca.crt` files for the API server.
    let credentials: String
    let namespace: String
    /// The name of the release and of its StatefulSet.
    let name: String
    let steps: [Step]
    /// `region` and `account` apply only when a cluster is created. An empty account means that any account is
    /// acceptable.
    let region: String?
    let account: String?
    /// The JSON that the plan was decoded from.
    private(set) var text = ""

    private enum CodingKeys: CodingKey { case server, credentials, namespace, name, steps, region, account }

    init(_ text: String) throws(CommandFailure) {
        guard let plan = try? JSONDecoder().decode(Self.self, from: Data(text.utf8)) else {
            throw CommandFailure(
                "\(EnvironmentVariables.kubernetes) is not what the Helm chart sets; use the chart of this release")
        }
        self = plan
        self.text = text
    }

    /// Reads the plan from the environment. Returns nil if the process was not started by the chart.
    package static func fromEnvironment() throws(CommandFailure) -> ChartPlan? {
        guard let text = EnvironmentVariables.text(EnvironmentVariables.kubernetes) else { return nil }
        return try ChartPlan(text)
    }

    static func required() throws(CommandFailure) -> ChartPlan {
        guard let plan = try fromEnvironment() else {
            throw CommandFailure("only the Helm chart runs this command; see 'helm install --help'")
        }
        return plan
    }

    func check(region actualRegion: String) throws(CommandFailure) {
        guard let region, region != actualRegion else { return }
        throw CommandFailure(
            "the cluster's region is \(actualRegion), and cannot change to \(region); set region to \(actualRegion)")
    }

    /// Checks that the plan's account is one of the cluster's. An adopted cluster may have several.
    func check(accounts actualAccounts: [String]) throws(CommandFailure) {
        guard let account, !account.isEmpty, !actualAccounts.contains(account) else { return }
        let accountList =
            actualAccounts.isEmpty
            ? "none"
            : actualAccounts.prefix(3).joined(separator: ", ") + (actualAccounts.count > 3 ? " and others" : "")
        throw CommandFailure(
            "only a new cluster gets the account \(account), and this one has \(accountList); leave account empty")
    }

    /// The ordinal of the pod with this name; nil if the pod is not part of the StatefulSet.
    func ordinal(ofPod pod: some StringProtocol) -> Int? {
        guard pod.hasPrefix(name + "-"), let number = Int(pod.dropFirst(name.count + 1)), number >= 0 else {
            return nil
        }
        return pod == "\(name)-\(number)" ? number : nil
    }

    /// The ordinal of the pod with this peer host name; nil for a node that runs outside the StatefulSet.
    func ordinal(ofHost host: String) -> Int? {
        let service = ".\(name)-nodes"
        return host.hasSuffix(service) ? ordinal(ofPod: host.dropLast(service.count)) : nil
    }

    /// The ordinal of the pod in which this process runs.
    func ownOrdinal() throws(CommandFailure) -> Int {
        guard let ordinal = EnvironmentVariables.text("POD_NAME").flatMap({ ordinal(ofPod: $0) }) else {
            throw CommandFailure("POD_NAME names no pod of the StatefulSet '\(name)'")
        }
        return ordinal
    }
}
