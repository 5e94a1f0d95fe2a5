internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc

/// Sends admin requests to the node that runs in a data directory.
package struct AdminClient: AdminSender, Sendable {
    package let directory: DataDirectory
    package var adminClient: AdminClient { self }

    package init(directory: DataDirectory) { self.directory = directory }

    /// Sends a request, and returns the response body for ``AdminSender`` to decode.
    func body(of request: some AdminRequest) throws -> SecretBytes {
        var body: [UInt8] = []
        defer { body.withUnsafeMutableBytes { wipe($0) } }
        try sendRequest(request) { body.append(contentsOf: $0) }
        return SecretBytes(copying: body.span.bytes)
    }

    /// Passes the response body to `onChunk` as it arrives. Truncation is not detected here, so the body's format must
    /// reveal it.
    ///
    /// - Throws: ``NodeNotRunning``; ``CommandFailure`` with the node's error message; or any error from `onChunk`.
    package func sendRequest(_ request: some AdminRequest, onChunk: (UnsafeRawBufferPointer) throws -> Void) throws {
        try beginRequest(request).readBody(onChunk)
    }

    /// Sends a request, and reads the result line that says whether the node accepted it.
    ///
    /// - Returns: The response, positioned at the start of its body.
    /// - Throws: ``NodeNotRunning``, or ``CommandFailure`` with the node's error message.
    package func beginRequest(_ request: some AdminRequest) throws -> AdminResponseReader {
        let line = [UInt8](try request.line()) + [UInt8(ascii: "\n")]
        let reader = AdminResponseReader(descriptor: try connectSocket(), timeoutSeconds: request.timeoutSeconds)
        guard Glibc.send(reader.descriptor, line, line.count, CInt(MSG_NOSIGNAL)) == line.count else {
            throw AdminResponseReader.errnoFailure("cannot ask the node")
        }
        let resultLine = Data(try reader.firstLine())
        guard let result = try? JSONDecoder().decode(AdminResult.self, from: resultLine) else {
            throw CommandFailure("the node ended before it answered; look at its log")
        }
        if let error = result.error { throw CommandFailure(error) }
        return reader
    }

    /// Whether a node accepts connections on the socket.
    var isNodeRunning: Bool { (try? connectSocket()).map { close($0) } != nil }

    private func connectSocket() throws -> CInt {
        do { return try connectSocketFile() } catch {
            throw directory.packageAccessProblem.map { NodeNotRunning(description: $0.description) } ?? error
        }
    }

    private func connectSocketFile() throws -> CInt {
        let directory = try SocketDirectory(of: directory.adminSocket)
        let descriptor = socket(AF_UNIX, CInt(SOCK_STREAM.rawValue) | CInt(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw AdminResponseReader.errnoFailure("cannot make a socket") }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let path = Array(directory.shortPath.utf8)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path) }
        let status = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        guard status == 0 else {
            let code = errno
            close(descriptor)
            // A user without access to the directory cannot see whether it holds a node.
            guard self.directory.hasNode || code == EACCES else {
                throw NodeNotRunning(
                    description:
                        "'\(self.directory.path)' holds no node; give the data directory with which 'conclave serve' runs"
                )
            }
            // A node that has stopped leaves no socket, and one that has crashed leaves a socket that refuses.
            let reason = code == ENOENT || code == ECONNREFUSED ? "" : " (\(String(cString: strerror(code))))"
            let remedy =
                self.directory.isPackaged
                ? "start it with: \(self.directory.startHint)"
                : "start it as you did before, or with the command that 'conclave operator init' printed"
            throw NodeNotRunning(description: "no node runs in '\(self.directory.path)'\(reason); \(remedy)")
        }
        return descriptor
    }
}

/// No node listens on the data directory's admin socket.
package struct NodeNotRunning: Error, CustomStringConvertible {
    package let description: String
}

/// A connection to a running node, from which its response is read.
package struct AdminResponseReader: ~Copyable {
    package let descriptor: CInt

    /// - Parameter timeoutSeconds: How long the node may stay silent. A node that hangs, or is stopped in a debugger,
    ///   never responds.
    init(descriptor: CInt, timeoutSeconds: Int) {
        self.descriptor = descriptor
        var timeout = timeval(tv_sec: timeoutSeconds, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
    }

    deinit { close(descriptor) }

    /// Reads the result line, without its newline, and leaves the body unread. Returns a partial line if the node exits
    /// first.
    fileprivate func firstLine() throws(CommandFailure) -> [UInt8] {
        var line: [UInt8] = []
        // The peeked bytes may include the start of a secret, so they are wiped.
        var chunk = [UInt8](repeating: 0, count: 4_096)
        defer { chunk.withUnsafeMutableBytes { wipe($0) } }
        while case let count = try receive(&chunk, CInt(MSG_PEEK)), count > 0 {
            let end = chunk[..<count].firstIndex(of: UInt8(ascii: "\n"))
            line += chunk[..<(end ?? count)]
            var consumed = [UInt8](repeating: 0, count: end.map { $0 + 1 } ?? count)
            _ = try receive(&consumed, 0)
            if end != nil { break }
        }
        return line
    }

    fileprivate func readBody(_ onChunk: (UnsafeRawBufferPointer) throws -> Void) throws {
        var chunk = [UInt8](repeating: 0, count: 65_536)
        defer { chunk.withUnsafeMutableBytes { wipe($0) } }
        while case let count = try receive(&chunk, 0), count > 0 {
            try chunk.withUnsafeBytes { try onChunk(UnsafeRawBufferPointer(rebasing: $0.prefix(count))) }
        }
    }

    /// - Returns: The number of bytes received; 0 at the end of the response.
    private func receive(_ chunk: inout [UInt8], _ flags: CInt) throws(CommandFailure) -> Int {
        while true {
            let count = recv(descriptor, &chunk, chunk.count, flags)
            if count >= 0 { return count }
            if errno == EAGAIN {
                throw CommandFailure("the node runs and does not answer; look at its log")
            }
            guard errno == EINTR else { throw Self.errnoFailure("cannot read the node's answer") }
        }
    }

    fileprivate static func errnoFailure(_ what: String) -> CommandFailure {
        CommandFailure("\(what): \(String(cString: strerror(errno)))")
    }
}
