internal import FoundationEssentials
import Glibc

/// The part of a built-in rotation function that talks to the database. The runner starts it once per step. It reads a
/// `Request` from standard input, writes a ``Response`` to standard output, and exits with 0 or 1.
@main
enum DatabaseHelperMain {
    /// Allows for six secret values of 64 KiB each, plus JSON escaping.
    private static let inputBytesMax = 2 << 20

    static func main() {
        var noCoreDump = rlimit(rlim_cur: 0, rlim_max: 0)
        setrlimit(__rlimit_resource_t(RLIMIT_CORE.rawValue), &noCoreDump)
        signal(SIGPIPE, SIG_IGN)
        do {
            let request = try Request(json: readInput())
            write(Response(try perform(request)))
        } catch {
            write(Response(error))
            exit(1)
        }
    }

    private static func perform(_ request: Request) throws(Failure) -> StepResult {
        switch request.engine {
        case .postgresql where request.users == .personal:
            try PersonalSteps<PostgreSQLPersonalUsers>(request: request).perform()
        case .mysql where request.users == .personal: try PersonalSteps<MySQLPersonalUsers>(request: request).perform()
        case .postgresql where request.current.isRedshift:
            try RotationSteps<RedshiftSession>(request: request).perform()
        case .postgresql: try RotationSteps<PostgreSQLSession>(request: request).perform()
        case .mysql: try RotationSteps<MySQLSession>(request: request).perform()
        case .valkey: try ValkeySteps(request: request).perform()
        }
    }

    private static func readInput() throws(Failure) -> Data {
        guard CommandLine.arguments.count == 1, isatty(STDIN_FILENO) == 0 else {
            throw Failure(
                .request, "this program is started by `conclave function runner`; try `conclave rotation check`")
        }
        var data = Data()
        var buffer = [UInt8](repeating: 0, count: 16_384)
        while data.count <= inputBytesMax {
            let count = read(STDIN_FILENO, &buffer, buffer.count)
            guard count > 0 else { return data }
            data.append(contentsOf: buffer[..<count])
        }
        throw Failure(.request, "it is longer than \(inputBytesMax) bytes")
    }

    private static func write(_ response: Response) {
        // Strings can always be encoded.
        print(String(decoding: try! JSONEncoder().encode(response), as: UTF8.self))
    }
}
