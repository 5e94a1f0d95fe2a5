package import CommandLine
internal import FoundationEssentials

/// What the Helm chart tells each of its containers, as JSON in the variable `CONCLAVE_KUBERNETES`. See `Deploy/helm/conclave/templates/_plan.tpl`.
package struct ChartPlan: Decodable, Sendable {
    /// A part of the cluster's configuration that is kept in the replicated state, and so is set by commands.
    struct Step: Decodable, Sendable {
        /// In a command, this argument stands for the issuer of Kubernetes' tokens.
        static let issuerArgument = "{issuer}"

        let name: String
        /// Arguments of `conclave`.
        let commands: [[String]]
        /// Files that the commands read. The step runs again when one changes.
        var files: [String]?
        /// True if the commands switch off what an earlier plan switched on. What an operator has switched on by hand stays on.
        var reverts: Bool?
        /// The shared seal that the commands add. It takes the place of each node's seal `file`.
        var seal: String?
    }

    /// The URL of Kubernetes' API server.
    let server: String
    /// A folder with the files `token` and `ca.crt` for that server.
    let credentials: String
    let namespace: String
    /// Of the release, and of its StatefulSet.
    let name: String
    let steps: [Step]
    /// The values that only a new cluster takes. The account is empty if any will do.
    let region: String?
    let account: String?
    /// The JSON itself.
    private(set) var text = ""

    private enum CodingKeys: CodingKey { case server, credentials, namespace, name, steps, region, account }

    init(_ text: String) throws(CommandFailure) {
        guard let plan = try? JSONDecoder().decode(Self.self, from: Data(text.utf8)) else {
            throw CommandFailure(description: "\(Variables.kubernetes) is not what the Helm chart sets; use the chart of this release")
        }
        self = plan
        self.text = text
    }

    /// Nil outside the chart.
    package static func given() throws(CommandFailure) -> ChartPlan? {
        guard let text = Variables.text(Variables.kubernetes) else { return nil }
        return try ChartPlan(text)
    }

    static func required() throws(CommandFailure) -> ChartPlan {
        guard let plan = try given() else { throw CommandFailure(description: "only the Helm chart runs this command; see 'helm install --help'") }
        return plan
    }

    func check(region actual: String) throws(CommandFailure) {
        guard let region, region != actual else { return }
        throw CommandFailure(description: "the cluster's region is \(actual), and cannot change to \(region); set region to \(actual)")
    }

    /// Any of the cluster's accounts will do, since an adopted cluster may have several.
    func check(accounts actual: [String]) throws(CommandFailure) {
        guard let account, !account.isEmpty, !actual.contains(account) else { return }
        let listed = actual.isEmpty ? "none" : actual.prefix(3).joined(separator: ", ") + (actual.count > 3 ? " and others" : "")
        throw CommandFailure(description: "only a new cluster gets the account \(account), and this one has \(listed); leave account empty")
    }

    /// The number of the pod with this name; nil if it is none of the StatefulSet.
    func ordinal(ofPod pod: some StringProtocol) -> Int? {
        guard pod.hasPrefix(name + "-"), let number = Int(pod.dropFirst(name.count + 1)), number >= 0 else { return nil }
        return pod == "\(name)-\(number)" ? number : nil
    }

    /// The number of the pod that other nodes dial by this name; nil for a node that runs elsewhere.
    func ordinal(ofHost host: String) -> Int? {
        let service = ".\(name)-nodes"
        return host.hasSuffix(service) ? ordinal(ofPod: host.dropLast(service.count)) : nil
    }

    /// The number of the pod in which this process runs.
    func ownOrdinal() throws(CommandFailure) -> Int {
        guard let ordinal = Variables.text("POD_NAME").flatMap({ ordinal(ofPod: $0) }) else {
            throw CommandFailure(description: "POD_NAME names no pod of the StatefulSet '\(name)'")
        }
        return ordinal
    }
}
