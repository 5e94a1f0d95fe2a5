import CommandLine
import Testing

@testable import AWSClient

/// Reading settings opens no connection.
@Suite("The calls and endpoints that need the cluster check")
struct ClusterCheckTests {
    private static let url = "https://conclave.example.org"

    @Test(
        "an operation that may carry a value is no read",
        arguments: [
            "CreateSecret", "PutSecretValue", "UpdateSecret", "PutParameter", "Encrypt", "GenerateMac", "VerifyMac",
            "FindValue", "PlanRotation", "CompleteInvocation", "DeleteSecret", "OperationOfALaterRelease",
        ])
    func write(operation: String) { #expect(!APIClient.isRead(operation)) }

    @Test(
        "a read needs no check",
        arguments: [
            "GetSecretValue", "BatchGetSecretValue", "ListSecrets", "DescribeSecret", "SearchSecrets", "WatchSecrets",
        ])
    func read(operation: String) { #expect(APIClient.isRead(operation)) }

    @Test("AWS's variables are checked for every service, and the option is not", arguments: AWSService.allCases)
    func origin(service: AWSService) throws {
        for name in ["AWS_ENDPOINT_URL", service.endpointVariable] {
            let variable = { (asked: String) in asked == name ? Self.url : nil }
            #expect(try ClientSettingsSource(variable: variable).endpoints(for: service).isFromAWSSettings)
            let withOption = ClientSettingsSource(flags: ["endpoint-url": Self.url], variable: variable)
            #expect(try !withOption.endpoints(for: service).isFromAWSSettings)
        }
    }
}
