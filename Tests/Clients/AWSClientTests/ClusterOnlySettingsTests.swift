import CommandLine
import HTTPClient
import Testing

@testable import AWSClient

/// Reading settings opens no connection.
@Suite("The settings of conclave with")
struct ClusterOnlySettingsTests {
    private static let cluster = "https://conclave.example.org"

    private func settings(_ endpoints: [String: String]) throws -> ClientSettings {
        let variables = endpoints.merging(["AWS_REGION": "eu-west-1", "AWS_ACCESS_KEY_ID": "AKIAEXAMPLE"]) { $1 }
        return try ClientSettings(clusterOnly: ClientSettingsSource(variable: { variables[$0] }))
    }

    @Test("every service is called at the cluster", arguments: AWSService.allCases)
    func singleCluster(service: AWSService) throws {
        let settings = try settings([
            "AWS_ENDPOINT_URL": "https://s3.example.org", "AWS_ENDPOINT_URL_SECRETS_MANAGER": Self.cluster,
        ])
        #expect(settings.endpoints(for: service.rawValue).map(\.url) == [Self.cluster])
    }

    @Test("an endpoint of AWS is refused", arguments: ["", cluster + ","])
    func awsEndpoint(before: String) {
        let failure = #expect(throws: CommandFailure.self) {
            try settings(["AWS_ENDPOINT_URL": before + "https://secretsmanager.eu-west-1.amazonaws.com"])
        }
        #expect(failure?.description.contains("(AWS_ENDPOINT_URL) is AWS, not Conclave") == true)
    }
}
