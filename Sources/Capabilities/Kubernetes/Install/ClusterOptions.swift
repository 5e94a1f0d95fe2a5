internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import HTTPClient
internal import NIOCore
internal import TLS

/// Connection options for the bootstrap job and the Helm test.
struct ClusterOptions: ParsableArguments {
    @Option(help: "The URL of the nodes.")
    var endpointURL: String

    @Option(help: "The cluster's region.")
    var region: String

    @Option(help: "File with the CA of the nodes' certificate. (default: the cluster's own)")
    var caFile: String?

    /// - Parameter caCertificate: The certificate of the cluster's own CA.
    func connect<Value>(caCertificate: String?, _ body: (HTTPSConnection) async throws -> Value) async throws -> Value {
        let endpoint = try RawSetting(text: endpointURL, origin: "--endpoint-url").parse(APIEndpoint.parse)
        let context = try TLSContext.apiClient(trusting: try caFile.map { try TextFile.readPEM($0) } ?? caCertificate)
        let connection = try await HTTPSConnection.open(
            endpoint, dialing: endpoint.address.host, context: context, responseTimeout: .seconds(20))
        do {
            let value = try await body(connection)
            await connection.close()
            return value
        } catch {
            await connection.close()
            throw error
        }
    }
}
