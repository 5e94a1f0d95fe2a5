package import Access
package import CommandLine

extension JSONWebKeySet {
    /// Reads a key set from a file, or from standard input for '-'. Private key material left in the file never leaves
    /// this process.
    package static func read(_ file: String) throws(CommandFailure) -> JSONWebKeySet {
        let text = try TextFile.read(file == "-" ? "/dev/stdin" : file)
        let keySet: JSONWebKeySet
        do throws(JSONWebKeySetError) { keySet = try JSONWebKeySet(text) } catch {
            throw CommandFailure("\(file == "-" ? "standard input" : "'\(file)'") is of no use: \(error)")
        }
        for omission in keySet.skippedKeyMessages { FileHandles.printToStandardError(omission) }
        return keySet
    }
}
