internal import AWSClient
internal import CommandLine
internal import Operator
internal import Processes

extension QueryTransport {
    /// The part of `conclave region list`'s answer that is needed here. Its own types are in a module that imports this one.
    private struct RegionList: Codable {
        struct Row: Codable { let region: String }

        let regions: [Row]
    }

    /// Lists the paired regions, for a node before release 0.13.0, which does not report them as gaps. Returns none if
    /// the node refuses, since most callers without that right use a cluster without a pair.
    func pairedRegions() async -> [String] {
        let json =
            switch self {
            case .adminSocket(let node):
                try? await runBlocking {
                    try node.send(pinnedLine: #"{"region":{"_0":{"list":{}}}}"#, timeoutSeconds: 60)
                }
            case .api(let client): try? await client.query("ListRegions", Array("{}".utf8), allowsStaleRead: false)
            }
        return json.flatMap { try? JSONText.value(RegionList.self, from: $0) }?.regions.map(\.region) ?? []
    }
}
