internal import CommandLine
internal import Crypto
package import Encodings
internal import Glibc

/// Builds the command with which the operator is told to start the node.
extension DataDirectory {
    static let serviceStartCommand = "sudo systemctl enable --now \(PackagedNode.serviceName)"

    /// Returns the command that starts the node that was just created in this directory.
    ///
    /// - Parameter keyFile: The path of the node's seal key.
    /// - Parameter api: The address that clients connect to.
    /// - Parameter peers: The address that other nodes connect to.
    package func startCommand(sealKeyFile keyFile: String, api: NodeAddress, peers: NodeAddress) -> String {
        if isPackaged, keyFile == packagedSealKeyFile { return Self.serviceStartCommand }
        return "conclave serve --data-dir \(path.shellQuoted)"
            + (keyFile == sealKeyFile ? "" : " --seal-key-file \(keyFile.shellQuoted)")
            + Self.addressFlags("listen", "api-advertise", api)
            + Self.addressFlags("peer-listen", "peer-advertise", peers)
    }

    /// Returns the flags that make the node reachable at `address`. A host name may resolve to a loopback address on
    /// the host itself (Debian's /etc/hosts maps it to 127.0.1.1). For a DNS name, the node therefore listens on all
    /// interfaces and advertises the name.
    private static func addressFlags(_ listenFlag: String, _ advertiseFlag: String, _ address: NodeAddress) -> String {
        guard case .dns = SubjectAlternativeName(host: address.host), address.host != "localhost" else {
            return " --\(listenFlag) \(address)"
        }
        return " --\(listenFlag) 0.0.0.0:\(address.port) --\(advertiseFlag) \(address)"
    }

    /// The start command for an existing node, as far as it can be derived from the directory.
    var startHint: String {
        if isPackaged { return Self.serviceStartCommand }
        return "conclave serve --data-dir \(path.shellQuoted)"
            + (access(sealKeyFile, F_OK) == 0 ? "" : " --seal-key-file FILE")
    }
}
