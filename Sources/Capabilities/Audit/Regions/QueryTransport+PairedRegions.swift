internal import AWSClient
internal import AuditRecords
internal import CommandLine
internal import Operator
internal import Processes

extension QueryTransport {
    /// The request of `conclave region list`, whose own types are in a higher module.
    private enum RegionRequest: AdminRequestEnum {
        case list

        static var jsonWrapperKey: String? { "region" }
        var timeoutSeconds: Int { 60 }
        var auditFields: AuditFields? { nil }
    }

    private struct RegionList: Codable {
        struct Row: Codable { let region: String }

        let regions: [Row]
    }

    /// Lists the paired regions, for a node before release 0.13.0, which does not report them as gaps. Returns none if
    /// the node refuses, since most callers without that right use a cluster without a pair.
    func pairedRegions() async -> [String] {
        let json =
            switch self {
            case .adminSocket(let node): try? await runBlocking { try node.sendRequest(RegionRequest.list) }
            case .api(let client): try? await client.query("ListRegions", Array("{}".utf8), allowsStaleRead: false)
            }
        return json.flatMap { try? JSONText.value(RegionList.self, from: $0) }?.regions.map(\.region) ?? []
    }
}
