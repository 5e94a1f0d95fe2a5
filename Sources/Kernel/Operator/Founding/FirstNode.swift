internal import ArgumentParser
package import CommandLine
package import Crypto
package import Encodings
package import State

/// The addresses and certificate names of a cluster's first node. Used for both new and restored clusters.
package struct FirstNodeOptions: ParsableArguments {
    @Option(help: "Address and port at which other nodes will reach this one.")
    var peerListen = "127.0.0.1:8444"

    @Option(help: "Address and port at which clients will reach this node.")
    var listen = "127.0.0.1:8443"

    @Option(help: "Further DNS names and IP addresses for the node's certificate, separated by commas.")
    var tlsNames: [String] = []

    package init() {}

    package func parse() throws(CommandFailure) -> FirstNode {
        var names: [String] = []
        for item in tlsNames.flatMap({ RawSetting(text: $0, origin: "--tls-names").items }) {
            names.append(try item.parse(SettingParser.certificateName))
        }
        return FirstNode(
            peerAddress: try RawSetting(text: peerListen, origin: "--peer-listen").parse(SettingParser.address),
            apiAddress: try RawSetting(text: listen, origin: "--listen").parse(SettingParser.address),
            certificateNames: names)
    }
}

/// The parsed values of ``FirstNodeOptions``.
package struct FirstNode: Sendable {
    package var peerAddress: NodeAddress
    package var apiAddress: NodeAddress
    package var certificateNames: [String]

    /// Returns the node's entry for the registry.
    package func registryEntry(key: PrivateKey) throws(CertificateError) -> NewNode {
        NewNode(
            peerAddress: peerAddress, apiAddress: apiAddress, publicKey: try key.publicKeySHA256(),
            version: Release.version)
    }
}
