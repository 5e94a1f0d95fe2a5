import CommandLine
import Testing

@testable import AWSClient

/// Only parses the variables; opens no connection.
private func endpoint(_ url: String) throws -> ContainerEndpoint? {
    try ContainerEndpoint { $0 == "AWS_CONTAINER_CREDENTIALS_FULL_URI" ? url : nil }
}

struct ExternalCredentialsTests {
    @Test(arguments: ["http://127.0.0.1:8445/c?a", "http://localhost/c?a", "http://[::1]:8445/c?a#b"])
    func loopbackIsAccepted(url: String) throws { #expect(try endpoint(url)?.target == "/c?a") }

    @Test(arguments: [
        "http://192.0.2.1/c", "http://127.0.0.1.invalid/c", "http://127.0.0.1:80@a.invalid/c", "https://127.0.0.1/c",
        "127.0.0.1",
    ])
    func anyOtherURLIsRefused(url: String) { #expect(throws: CommandFailure.self) { try endpoint(url) } }

    @Test func aRelativeURIIsRefused() {
        #expect(throws: CommandFailure.self) {
            try ContainerEndpoint { $0 == "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI" ? "/c" : nil }
        }
    }

    @Test func aCommandIsSplitAsInPython() {
        #expect(
            CredentialProcess.split(#"a  "b c"'d\' \ e "" "\x\"" $F;"#) == ["a", #"b cd\"#, " e", "", #"\x""#, "$F;"])
        #expect(CredentialProcess.split("a 'b") == nil)
    }
}
