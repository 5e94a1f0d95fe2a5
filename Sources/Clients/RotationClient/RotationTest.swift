package import AWSClient
internal import HTTPClient
package import JSON

/// A test of a rotation function, which changes no password.
package struct RotationTest {
    private let client: APIClient
    private let secret: String
    /// The version ID that the test's events carry.
    package let version: String?

    /// Starts the test.
    ///
    /// - Parameters:
    ///   - function: A name or an ARN; nil for the function that rotates the secret.
    ///   - login: A plan's login, which the test uses in place of the bound one.
    package init(of secret: String, function: String?, login: BoundLogin? = nil, client: APIClient) async throws {
        self.client = client
        self.secret = secret
        version = try await client.call("TestRotation", of: "Conclave") { json in
            json.member("SecretId", secret)
            json.member("FunctionName", ifPresent: function)
            // Without this, a node of release 0.13.0 refuses to check a stalled rotation.
            json.member("WhileFailing", "Check")
            if let login { json.object("Login") { login.write(to: &$0) } }
        }.successBody()["VersionId"]?.text
    }

    /// Returns DescribeRotation's response once the test has ended. Returns nil at the deadline, or if no runner
    /// claims the test in time.
    package func wait(until deadline: ContinuousClock.Instant? = nil) async throws -> JSONValue? {
        var waitingSince = ContinuousClock.now
        while true {
            let status = try await client.callConclave("DescribeRotation", ["SecretId": secret])
            guard status["Checking"] != nil || lastEvent(in: status)?["Kind"]?.text == "testStarted" else {
                return status
            }
            if status["State"]?.text != "waiting" { waitingSince = .now }
            guard .now - waitingSince < RotationWaiter.claimTimeout, deadline.map({ .now < $0 }) ?? true else {
                return nil
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    package func lastEvent(in status: JSONValue) -> JSONValue? {
        status.list("Events").last { $0["VersionId"]?.text == version && $0["Kind"]?.text?.hasPrefix("test") == true }
    }
}
