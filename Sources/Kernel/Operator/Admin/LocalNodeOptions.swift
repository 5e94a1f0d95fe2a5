package import ArgumentParser
package import CommandLine
package import Crypto

/// The options of a command that sends requests to the node on this machine.
package struct LocalNodeOptions: ParsableArguments, AdminSender {
    @Option(help: "Directory of a node that runs on this machine. (or CONCLAVE_DATA_DIR; default: the package's)")
    package var dataDir: String?

    @Option(help: "Output: text or json.")
    package var format = OutputFormat.text

    package init() {}

    package var directory: DataDirectory { get throws(CommandFailure) { try DataDirectory(flag: dataDir) } }
    package var adminClient: AdminClient { get throws { AdminClient(directory: try directory) } }

    /// Sends a request, and prints its answer as text, or the node's JSON.
    package func sendAndPrint<Request: AdminRequest>(_ request: Request, text: (Request.Answer) throws -> String) throws
    where Request.Answer: Codable {
        // The JSON is not decoded, so that it is printed even if the node is of another release.
        if format == .json { return FileHandles.print(try adminClient.body(of: request)) }
        FileHandles.print(try text(send(request)))
    }

    /// Sends a request for a new token, and prints the answer that ``SecretBytes/init(token:expiresAt:)`` has made.
    package func createAndPrintToken<Request: AdminRequest>(_ request: Request) throws
    where Request.Answer == SecretBytes {
        try FileHandles.makeOutputPrivate()
        let answer = try send(request)
        // In {"token":"...",...}, the token is between the third and the fourth quotation mark.
        let token = answer.withUnsafeBytes { bytes in
            let parts = bytes.split(separator: UInt8(ascii: "\""), omittingEmptySubsequences: false)
            return parts.count > 3 ? SecretBytes(copying: UnsafeRawBufferPointer(rebasing: parts[3])) : answer
        }
        try FileHandles.printCredential(SecretBytes("", format == .json ? answer : token, "\n"))
    }

    /// Prints a success message, or `{"done":true}` in JSON format.
    package func printSuccess(_ message: String) {
        FileHandles.print(format == .json ? "{\"done\":true}\n" : message + "\n")
    }
}
