/// Distinguishes AWS's own services from a cluster by host name.
enum AWSHost {
    private static let domains = [
        "aws", "amazon.com", "amazonaws.com", "amazonaws.com.cn", "amazonaws.cn", "amazonaws.eu", "amazonaws-eusc.eu",
        "amazonaws-us-gov.com",
        "amazonwebservices.com.cn", "amazonwebservices.eu",
    ]
    /// DNS labels under which AWS names customers' instances and load balancers, where a cluster may run.
    private static let customerLabels: Set<Substring> = ["elb", "compute", "compute-1"]

    static func isAWS(_ host: String) -> Bool {
        let labels = host.lowercased().split(separator: ".")
        let name = "." + labels.joined(separator: ".")
        return domains.contains { name.hasSuffix("." + $0) } && customerLabels.isDisjoint(with: labels.dropFirst())
    }
}
