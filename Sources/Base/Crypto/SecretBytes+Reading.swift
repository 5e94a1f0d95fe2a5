internal import Glibc

/// Why a file or a pipe was not read to its end.
package enum InputFailure: Error, Equatable {
    case tooLarge(byteCountMax: Int)
    case unreadable(code: CInt)

    /// - Parameter origin: The input's name, such as a quoted path.
    package func message(about origin: String) -> String {
        switch self {
        case .tooLarge(let byteCountMax): "\(origin) is larger than \(byteCountMax) bytes"
        case .unreadable(let code): "cannot read \(origin): \(String(cString: strerror(code)))"
        }
    }
}

extension SecretBytes {
    /// Reads a file or a pipe to its end, and leaves it open. Every buffer on the way is wiped.
    package static func readAll(from descriptor: CInt, byteCountMax: Int) throws(InputFailure) -> SecretBytes {
        // A buffer of the file's size keeps a key in locked memory. Pipes and /proc report no size.
        var status = stat()
        let expectedCount = fstat(descriptor, &status) == 0 && status.st_size > 0 ? Int(status.st_size) : 4_096
        var content = SecretBytes(count: 0) { _ in }
        var count = 0
        var errorCode: CInt = 0
        while count == content.count {
            guard count <= byteCountMax else { throw .tooLarge(byteCountMax: byteCountMax) }
            let previous = content
            content = SecretBytes(count: min(max(2 * count, expectedCount), byteCountMax) + 1) { buffer in
                previous.withUnsafeBytes { buffer.copyMemory(from: $0) }
                while count < buffer.count, errorCode == 0 {
                    let added = Glibc.read(descriptor, buffer.baseAddress?.advanced(by: count), buffer.count - count)
                    if added == 0 { return }
                    if added > 0 { count += added } else if errno != EINTR { errorCode = errno }
                }
            }
        }
        guard errorCode == 0 else { throw .unreadable(code: errorCode) }
        return content.slice(0..<count)
    }
}
