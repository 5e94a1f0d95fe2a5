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

    /// Prints an answer that ``SecretBytes/init(token:expiresAt:)`` has made.
    package func show(tokenIn answer: SecretBytes) throws {
        if format == .json { return FileHandles.print(answer) }
        // In {"token":"...",...}, the token is between the third and the fourth quotation mark.
        answer.withUnsafeBytes { bytes in
            let parts = bytes.split(separator: UInt8(ascii: "\""), omittingEmptySubsequences: false)
            if parts.count > 3 { FileHandles.print(SecretBytes(copying: UnsafeRawBufferPointer(rebasing: parts[3]))) }
        }
    }

    /// Prints a success message, or `{"done":true}` in JSON format.
    package func printSuccess(_ message: String) {
        FileHandles.print(format == .json ? "{\"done\":true}\n" : message + "\n")
    }
}
