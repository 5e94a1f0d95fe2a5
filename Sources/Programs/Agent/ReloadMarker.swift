internal import Glibc
internal import HTTPClient

/// An empty file next to a changed file, kept until the application has been reloaded. The next agent finds it after a
/// stop or a kill.
///
/// It is not synced to disk: a power failure also restarts the application, which then rereads its files.
struct ReloadMarker {
    let location: FileLocation

    var name: String { ".\(location.name).reload" }

    var exists: Bool {
        var status = stat()
        return location.withPath(of: name) { lstat($0, &status) } == 0
    }

    /// - Returns: False if the marker already existed.
    func create() throws(ClientFailure) -> Bool {
        let code: CInt = location.withPath(of: name) { path in
            let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
            guard descriptor >= 0 else { return errno }
            close(descriptor)
            return 0
        }
        guard code == 0 || code == EEXIST else {
            throw ClientFailure("cannot create a file beside '\(location.path)': \(String(cString: strerror(code)))")
        }
        return code == 0
    }

    /// Ignores errors: a leftover marker only causes an unnecessary reload at the next start.
    func remove() { _ = location.withPath(of: name) { unlink($0) } }
}
