internal import Glibc

/// A failed system call on a file.
package struct FileFailure: Error, Equatable, CustomStringConvertible {
    package enum Operation: String, Sendable {
        case read, create, createTemporaryFile = "create a file beside", open, inspect, write, synchronize, rename,
            remove
    }

    package var operation: Operation
    package var path: String
    package var errno: CInt

    package init(operation: Operation, path: String, errno: CInt) {
        self.operation = operation
        self.path = path
        self.errno = errno
    }

    package var description: String { "cannot \(operation.rawValue) '\(path)': \(String(cString: strerror(errno)))" }
}
